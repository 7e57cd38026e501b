"""Generated containers: the features of a pod that the kubelet acts on."""

from __future__ import annotations

from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import ClusterDraft, Manifest


def maybe_add_probe(choices: Choices, container: Manifest, field: str, one_in: int = 2) -> None:
    """Sometimes give a container a TCP probe in ``field``, which also names the choice."""
    if choices.flag(field, one_in):
        container[field] = {"tcpSocket": {"port": 8080}}


def maybe_add_pre_stop_sleep(
    choices: Choices,
    container: Manifest,
    one_in: int = 3,
    *,
    seconds: int = 5,
    choice: str = "lingers",
) -> None:
    """Sometimes give a container a preStop hook. Without one, a deleted pod is gone at once."""
    if choices.flag(choice, one_in):
        container["lifecycle"] = {"preStop": {"sleep": {"seconds": seconds}}}


def add_container_features(choices: Choices, draft: ClusterDraft, spec: Manifest) -> None:
    """Add probes, hooks, a grace period and further containers to a pod spec."""
    container = spec["containers"][0]
    maybe_add_probe(choices, container, "readinessProbe")
    maybe_add_probe(choices, container, "startupProbe", 4)
    maybe_add_pre_stop_sleep(choices, container, 2, choice="preStop")
    spec["terminationGracePeriodSeconds"] = choices.pick("grace", None, None, 5)
    if kind := choices.pick("extra", None, "init", "sidecar", "app"):
        extra = {
            "name": kind,
            "image": "helper:1",
            "resources": {"requests": {"cpu": "50m"}},
            "restartPolicy": "Always" if kind == "sidecar" else None,
        }
        spec.setdefault("containers" if kind == "app" else "initContainers", []).append(extra)
