"""Generated containers: the features of a pod that the kubelet acts on."""

from __future__ import annotations

from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import ClusterDraft, Manifest

_TCP_PROBE = {"tcpSocket": {"port": 8080}}


def add_container_features(choices: Choices, draft: ClusterDraft, spec: Manifest) -> None:
    """Add probes, hooks, a grace period and further containers to a pod spec."""
    container = spec["containers"][0]
    if choices.flag("readinessProbe"):
        container["readinessProbe"] = _TCP_PROBE
    if choices.flag("startupProbe", 4):
        container["startupProbe"] = _TCP_PROBE
    if choices.flag("preStop"):
        container["lifecycle"] = {"preStop": {"sleep": {"seconds": 5}}}
    spec["terminationGracePeriodSeconds"] = choices.pick("grace", None, None, 5)
    if kind := choices.pick("extra", None, "init", "sidecar", "app"):
        extra = {
            "name": kind,
            "image": "helper:1",
            "resources": {"requests": {"cpu": "50m"}},
            "restartPolicy": "Always" if kind == "sidecar" else None,
        }
        spec.setdefault("containers" if kind == "app" else "initContainers", []).append(extra)
