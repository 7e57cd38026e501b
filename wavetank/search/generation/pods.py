"""Generated pod templates, which all kinds of workload share."""

from __future__ import annotations

from wavetank.search.generation.choices import Choices
from wavetank.search.generation.containers import add_container_features, maybe_add_pre_stop_sleep
from wavetank.search.generation.draft import LABELS, ClusterDraft, Manifest
from wavetank.search.generation.placement import add_placement_features


def plain_pod_spec(image: str = "web:1", restart_policy: str | None = None) -> Manifest:
    """Return the spec of a pod with one small container, named ``web``."""
    container = {"name": "web", "image": image, "resources": {"requests": {"cpu": "100m"}}}
    return {"containers": [container], "restartPolicy": restart_policy}


def pod_template(
    choices: Choices, draft: ClusterDraft, labels: Manifest, restart_policy: str | None = None
) -> Manifest:
    """Return a pod template. Most are plain, so that a run is about the workload's controller."""
    choices = choices.within("pod")
    spec = plain_pod_spec(
        choices.pick("image", *("web:1",) * 6, "web:2", "web:bad"), restart_policy
    )
    if choices.pick("readinessProbe", True, True, False):
        spec["containers"][0]["readinessProbe"] = {"tcpSocket": {"port": 8080}}
    maybe_add_pre_stop_sleep(choices, spec["containers"][0])
    choices.sometimes("containers", 6, add_container_features, draft, spec)
    choices.sometimes("placement", 5, add_placement_features, draft, spec, labels)
    metadata: Manifest = {"labels": dict(labels)}
    if choices.flag("annotated", 6):
        metadata["annotations"] = {"example.com/team": "web"}
    return {"metadata": metadata, "spec": spec}


def replicated_spec(choices: Choices, draft: ClusterDraft, *replicas: int) -> Manifest:
    """Return the spec of a workload with ``LABELS`` and one of these replica counts."""
    return {
        "replicas": choices.pick("replicas", *replicas),
        "selector": {"matchLabels": LABELS},
        "template": pod_template(choices, draft, LABELS),
    }


def selector_and_template(labels: Manifest, spec: Manifest | None = None) -> Manifest:
    """Return the part of a workload's spec that selects and makes pods, by default plain ones."""
    template = {"metadata": {"labels": labels}, "spec": spec or plain_pod_spec()}
    return {"selector": {"matchLabels": labels}, "template": template}
