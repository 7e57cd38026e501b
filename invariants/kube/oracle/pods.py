"""Pod lifecycle predicates and resource requests.

Sources: Kubernetes documentation (Pod Lifecycle; Resource Management).
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from wavetank.invariants.feasibility.problem import effective_requests
from wavetank.invariants.kube.oracle.resizes import spec_with_max_resources
from wavetank.invariants.selection import selector_matches
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import memoize_recent_calls


def is_terminal(pod: Pod) -> bool:
    """Return whether the pod is in a terminal phase: Succeeded or Failed."""
    return pod.status.phase in ("Succeeded", "Failed")


def is_active(pod: Pod) -> bool:
    """Return whether the pod is neither terminal nor being deleted."""
    return not is_terminal(pod) and not is_deleting(pod)


def is_active_for(owner: Any, pod: Pod) -> bool:
    """Return whether the pod is active and matches its owner's selector.

    An owner releases a pod that no longer matches, and does not count it.
    """
    return is_active(pod) and selector_matches(owner.spec.selector, pod.metadata.labels)


def is_ready(pod: Pod) -> bool:
    """Return whether the pod's Ready condition is True."""
    return any(each.type == "Ready" and each.status == "True" for each in pod.status.conditions)


def is_healthy(pod: Pod | None) -> bool:
    """Return whether the pod exists, is ready and is not being deleted."""
    return pod is not None and is_ready(pod) and not is_deleting(pod)


def is_disruption_target(pod: Pod) -> bool:
    """Return whether the pod's DisruptionTarget condition is True."""
    return any(c.type == "DisruptionTarget" and c.status == "True" for c in pod.status.conditions)


def has_been_ready_for(pod: Pod, seconds: int, now: int) -> bool:
    """Return whether the pod has been ready for ``seconds``, which makes it available."""
    return not seconds or any(
        each.type == "Ready"
        and each.status == "True"
        and each.last_transition_time is not None
        and now >= each.last_transition_time + seconds
        for each in pod.status.conditions
    )


def is_available(pod: Pod | None, owner: Any, now: int) -> bool:
    """Return whether the pod is healthy, and has been ready for its owner's minReadySeconds."""
    seconds = owner.spec.min_ready_seconds
    return pod is not None and is_healthy(pod) and has_been_ready_for(pod, seconds, now)


def serving_rank(pod: Pod) -> tuple[bool, bool, bool]:
    """Rank a pod by how far it has started: scheduled, then running, then ready."""
    return bool(pod.spec.node_name), pod.status.phase == "Running", is_ready(pod)


def pod_requests(pod: Pod) -> FrozenMap[str, int]:
    """Return the pod's effective requests by resource, including one unit of ``pods``."""
    return _cached_requests(spec_with_max_resources(pod))


@memoize_recent_calls(1024)
def _cached_requests(spec: PodSpec) -> FrozenMap[str, int]:
    return effective_requests(spec)


def total_requests(pods: Iterable[Pod]) -> dict[str, int]:
    """Return the sum of the pods' requests, by resource."""
    total: dict[str, int] = {}
    for pod in pods:
        for resource, amount in pod_requests(pod).items():
            total[resource] = total.get(resource, 0) + amount
    return total


def all_containers(spec: PodSpec) -> tuple[Container, ...]:
    """Return the init containers, and then the regular ones."""
    return (*spec.init_containers, *spec.containers)


def container_of(pod: Pod, name: str) -> Container | None:
    """Return the pod's container or init container with this name, or None."""
    return next((each for each in all_containers(pod.spec) if each.name == name), None)
