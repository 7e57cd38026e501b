"""The cause of anomaly D22: a DaemonSet takes one pod's deletion for that of another.

``deletePod`` (pkg/controller/daemon/daemon_controller.go) lowers a counter for each event of a
terminating pod, whether or not the controller is waiting for that pod.
"""

from __future__ import annotations

from wavetank.invariants.ghosts import ghost, with_qualified_name
from wavetank.invariants.kube.oracle.names import DAEMON_SET_CONTROLLER
from wavetank.invariants.kube.oracle.public_facts import awaited_requests, last_delivered
from wavetank.model.api.meta import controller_of, is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Create, Delete
from wavetank.model.client.observed import Answered, Notified
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen


@frozen
class DaemonPodDeletions:
    """As an excuse, it stands for the ``miscounted`` DaemonSets.

    - ``awaited``: by a pod's UID, that of the DaemonSet which has not yet seen its own deletion.
    - ``miscounted``: the UIDs of the DaemonSets that saw another deletion meanwhile.
    """

    awaited: FrozenMap[str, str] = FrozenMap()
    miscounted: frozenset[str] = frozenset()

    def __contains__(self, owner: object) -> bool:
        return owner in self.miscounted

    def __bool__(self) -> bool:
        return bool(self.miscounted)


@with_qualified_name
@ghost(
    "kube",
    start=lambda plane: DaemonPodDeletions(),
    sees=(Answered, Notified),
    by=(DAEMON_SET_CONTROLLER,),
)
def daemon_pod_deletion_was_miscounted(
    known: DaemonPodDeletions, before: ControlPlane, seen: Answered | Notified, after: ControlPlane
) -> DaemonPodDeletions:
    """The DaemonSets that saw one pod's deletion while they awaited that of another."""
    if isinstance(seen, Notified):
        for event in seen.events:
            if event.kind == Pod.kind and (event.type == "DELETED" or is_deleting(event.obj)):
                known = _after_deletion_event(known, event.obj, before, seen.process)
        return known
    request = seen.request
    if not (isinstance(request, Delete) and request.kind == Pod.kind and seen.response.ok):
        return known
    pod = last_delivered(before, seen.process, Pod.kind, request.key)
    if pod is None or is_deleting(pod) or (owner := controller_of(pod)) is None:
        return known
    return evolve(known, awaited=known.awaited.set(pod.metadata.uid, owner.uid))


def _after_deletion_event(
    known: DaemonPodDeletions, pod: Pod, plane: ControlPlane, process: str
) -> DaemonPodDeletions:
    if pod.metadata.uid in known.awaited:
        return evolve(known, awaited=known.awaited.discard(pod.metadata.uid))
    owner = controller_of(pod)
    if owner is None:
        return known
    is_busy = any(_writes_other_pod(each, pod) for each in awaited_requests(plane, process))
    if is_busy or owner.uid in known.awaited.values():
        return evolve(known, miscounted=known.miscounted | {owner.uid})
    return known


def _writes_other_pod(request: object, pod: Pod) -> bool:
    # A sync expects all its deletions before its first request, which may be a creation.
    if isinstance(request, Delete):
        return request.kind == Pod.kind and request.uid != pod.metadata.uid
    return isinstance(request, Create) and request.obj.kind == Pod.kind
