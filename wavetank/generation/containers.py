"""Generated containers: the features of a pod that the kubelet acts on."""

from __future__ import annotations

from wavetank.generation.choices import Choices
from wavetank.generation.draft import Draft, Manifest


def add_container_features(choices: Choices, draft: Draft, spec: Manifest) -> None:
    """Add probes, hooks and a grace period to a pod spec."""
    container = spec["containers"][0]
    if choices.flag("readinessProbe"):
        container["readinessProbe"] = {"tcpSocket": {"port": 8080}}
    if choices.flag("preStop"):
        container["lifecycle"] = {"preStop": {"sleep": {"seconds": 5}}}
    spec["terminationGracePeriodSeconds"] = choices.pick("grace", None, None, 5)
