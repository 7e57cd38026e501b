"""Pod safety: at most one pod with a given name runs at a time.

Source: the design proposal "Pod Safety, Consistency Guarantees". StatefulSets rely on this
guarantee. The invariants observe containers, not pod statuses. Kubernetes breaks it in two known
ways (*anomalies*):

- A1: a restarted kubelet lists pods from a lagging API server, so its cache goes back in time.
- C3: a force-deleted pod on a partitioned node keeps running beside its replacement.

The trigger returns the keys of the pods with such a cause, whose violations are not reported.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator

from wavetank.invariants.invariant import history, transition
from wavetank.invariants.kube.oracle.names import KUBELET_PREFIX
from wavetank.invariants.kube.oracle.public_facts import last_delivered
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import TriggerResult, trigger, with_subject
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.client.controller import WatchEvent
from wavetank.model.client.observed import Notified
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.machines.observed import PodStarted, PodStopped

RunningPods = FrozenMap[str, tuple[str, str]]
"""(node, UID) of each running pod, by pod key."""


def _initially_running_pods(plane: ControlPlane) -> RunningPods:
    """Return the pods that run at the start, and whose objects still exist."""
    return FrozenMap(
        {
            each.key: (node, each.uid)
            for node, machine in plane.machines.items()
            for each in machine.pods.values()
            if each.state != "stopped" and each.removed_at is None
        }
    )


@trigger("kube", sees=(ApiEvent, Notified, PodStarted), by=(KUBELET_PREFIX,), of=(Pod.kind,))
def containers_may_outlive_pod_object(
    before: ControlPlane, event: ApiEvent | Notified | PodStarted, after: ControlPlane
) -> TriggerResult:
    """A pod is removed without its kubelet's confirmation, or a kubelet is shown a deleted pod."""
    if isinstance(event, ApiEvent):
        if event.verb != "deleted" or event.kind != Pod.kind or not event.obj.spec.node_name:
            return False
        return event.by != f"{KUBELET_PREFIX}{event.obj.spec.node_name}" and (event.key,)
    if isinstance(event, PodStarted):  # the list at a kubelet's start notifies no handler
        return _is_cached_after_removal(after, event) and (event.pod,)
    return [each.key for each in event.events if _revives_deleted_pod(after, each)]


def _is_cached_after_removal(plane: ControlPlane, started: PodStarted) -> bool:
    """Return whether the pod no longer exists, but its kubelet's cache shows it as live."""
    stored = plane.object(Pod.kind, started.pod)
    if stored is not None and stored.metadata.uid == started.uid:
        return False
    cached = last_delivered(
        plane, KUBELET_PREFIX + started.node, f"{Pod.kind}@{started.node}", started.pod
    )
    return cached is not None and cached.metadata.uid == started.uid and not is_deleting(cached)


def _revives_deleted_pod(plane: ControlPlane, event: WatchEvent) -> bool:
    """Return whether a watch event newly shows a pod as live that is gone or terminating."""
    if event.kind != Pod.kind or event.type == "DELETED" or is_deleting(event.obj):
        return False
    uid = event.obj.metadata.uid
    old = event.old
    if old is not None and old.metadata.uid == uid and not is_deleting(old):
        return False
    stored = plane.object(Pod.kind, event.key)
    return stored is None or stored.metadata.uid != uid or is_deleting(stored)


@history(
    "kube",
    source="Kubernetes design proposals: pod safety; kubernetes/kubernetes issue 59848",
    start=FrozenMap(),
    start_from=_initially_running_pods,
    anomaly="A1",
    unless=containers_may_outlive_pod_object,
    sees=(PodStarted, PodStopped, ApiEvent),
    only=Only(verbs=("deleted",)),
)
def pod_name_runs_on_at_most_one_node(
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
        yield with_subject(
            seen.pod,
            f"{seen.sentence()}, but node {node} is still running a pod with the same name, "
            f"{seen.pod} ({uid})",
        )
    return running.set(seen.pod, (seen.node, seen.uid))


@transition(
    "kube",
    source="Kubernetes documentation: Force Delete StatefulSet Pods; kubernetes issue 61832",
    anomaly="C3",
    unless=containers_may_outlive_pod_object,
    sees=(PodStarted,),
)
def pod_name_runs_on_one_node_despite_force_delete(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[PodStarted, ...]
) -> Iterator[str]:
    """Two nodes never run pods with the same name at the same time, even after a force deletion."""
    for started in observed:
        for node, machine in after.machines.items():
            if node != started.node:
                for sandbox in machine.pods.values():
                    if sandbox.key == started.pod and sandbox.state != "stopped":
                        yield with_subject(
                            started.pod,
                            f"{started.sentence()}, but node {node} "
                            f"is still running a pod with the same "
                            f"name, {started.pod} ({sandbox.uid})",
                        )
