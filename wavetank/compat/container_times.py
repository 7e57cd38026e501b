"""The oracle's times of containers, which took a pod's spec before annotations could apply."""

from __future__ import annotations

from wavetank.invariants.kube.oracle.container_times import (
    longest_stop_seconds,
    pod_like,
    possible_behaviours,
)
from wavetank.model.api.pod import Container, PodSpec
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.machines.behaviour import Behaviour, Durations

REPLACEMENTS = {
    "behaviours_of": "wavetank.invariants.kube.oracle.container_times:possible_behaviours",
    "seconds_to_stop": "wavetank.invariants.kube.oracle.container_times:longest_stop_seconds",
}


def behaviours_of(
    config: KubeConfig, spec: PodSpec, container: Container, durations: tuple[Durations, ...]
) -> list[Behaviour]:
    """Return a container's behaviour under each of the durations."""
    return possible_behaviours(config, pod_like(spec, None), container, durations)


def seconds_to_stop(config: KubeConfig, spec: PodSpec, durations: Durations) -> int:
    """Return the most seconds from a pod's deletion until its scripted containers have exited."""
    return longest_stop_seconds(config, pod_like(spec, None), durations)
