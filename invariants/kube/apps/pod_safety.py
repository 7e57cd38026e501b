"""Pod safety: at most one pod with a given name runs at a time.

Source: the design proposal "Pod Safety, Consistency Guarantees". StatefulSets rely on this
guarantee. Kubernetes keeps it only while caches never go back in time (anomaly A1) and no pod is
force-deleted (anomaly C3). The invariants observe containers, not pod statuses.
"""

from __future__ import annotations

from collections.abc import Generator

from wavetank.invariants.invariant import history
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.observed import PodStarted, PodStopped

RunningPods = FrozenMap[str, tuple[str, str]]
"""(node, UID) of each running pod, by pod key."""


@history(
    "kube",
    source="Kubernetes design proposals: pod safety; kubernetes/kubernetes issue 59848",
    start=FrozenMap(),
    anomaly="A1",
    sees=(PodStarted, PodStopped, ApiEvent),
)
def one_pod_of_a_name_runs(
    running: RunningPods, seen: PodStarted | PodStopped | ApiEvent
) -> Generator[str, None, RunningPods]:
    """Two nodes never run pods with the same name at the same time.

    A force-deleted pod no longer counts: the deletion asserts that it has stopped.
    """
    if isinstance(seen, ApiEvent):
        current = running.get(seen.key)
        is_gone = seen.verb == "deleted" and seen.kind == Pod.kind
        return (
            running.discard(seen.key) if is_gone and current and current[1] == seen.uid else running
        )
    current = running.get(seen.pod)
    if isinstance(seen, PodStopped):
        is_same = current == (seen.node, seen.uid)
        return running.discard(seen.pod) if is_same else running
    if current is not None and current[0] != seen.node:
        node, uid = current
        yield (
            f"{seen.sentence()}, but node {node} is still running a pod with the same name, "
            f"{seen.pod} ({uid})"
        )
    return running.set(seen.pod, (seen.node, seen.uid))


@history(
    "kube",
    source="Kubernetes documentation: Force Delete StatefulSet Pods; kubernetes issue 61832",
    start=FrozenMap(),
    anomaly="C3",
    sees=(PodStarted, PodStopped),
)
def one_pod_of_a_name_runs_by_force_too(
    running: RunningPods, seen: PodStarted | PodStopped
) -> Generator[str, None, RunningPods]:
    """Two nodes never run pods with the same name at the same time, even after a force deletion."""
    current = running.get(seen.pod)
    if isinstance(seen, PodStopped):
        is_same = current == (seen.node, seen.uid)
        return running.discard(seen.pod) if is_same else running
    if current is not None and current[0] != seen.node:
        yield (
            f"{seen.sentence()}, but node {current[0]} is still running a pod with the same name, "
            f"{seen.pod} ({current[1]})"
        )
    return running.set(seen.pod, (seen.node, seen.uid))
