"""What must hold of replicas as they are counted: in statuses, and before a pod is deleted.

Sources: Kubernetes documentation (ReplicaSet, Deployments), and ``kubernetes_invariants`` names in
brackets. Rules of this file: a count is made here anew, from what the caches of whoever decides
showed, by the definitions of ``pods.py``.
"""

from __future__ import annotations

from collections.abc import Generator

from attrs import frozen

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.pods import counts_for, has_been_ready_for, is_ready
from wavetank.invariants.kube.statuses import has_orphans
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import ReplicaSet
from wavetank.model.apiserver.requests import Create, Delete, UpdateStatus
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan

CONTROLLER = "replicaset-controller"

EXPIRY_SECONDS = 300
"""After so long the controller gives up waiting for what it has not seen."""


@history(
    "kube",
    source="replica_set_utils.go: calculateStatus [RS-LIVE]",
    sees=(Asked,),
    by=(CONTROLLER,),
)
def a_replica_set_tells_what_there_is(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """The numbers in a ReplicaSet's status are those of the pods that its controller sees.

    One whose labels somebody has taken off is let go, and not counted.
    """
    request = seen.request
    if not isinstance(request, UpdateStatus) or not seen.process.startswith(CONTROLLER):
        return
    rs, view = request.obj, seen.view
    if not isinstance(rs, ReplicaSet) or has_orphans(view, rs, Pod):
        return
    pods = [pod for pod in view.managed_by(Pod, rs.metadata.uid) if counts_for(rs, pod)]
    ready = [pod for pod in pods if is_ready(pod)]
    lasting = [p for p in ready if has_been_ready_for(p, rs.spec.min_ready_seconds, view.now)]
    told = rs.status.replicas, rs.status.ready_replicas, rs.status.available_replicas
    found = len(pods), len(ready), len(lasting)
    if told != found:
        yield (
            f"{seen.sentence()}: it tells {told[0]} pods, {told[1]} ready, {told[2]} available; it "
            f"sees {found[0]}, {found[1]} and {found[2]}"
        )


@history("kube", source="replica_set.go: syncReplicaSet [RS-LIVE]", sees=(Asked,), by=(CONTROLLER,))
def who_is_deleted_makes_no_pods(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """No pod is created for a ReplicaSet that is on its way out, as far as its controller knows."""
    if not isinstance(seen.request, Create) or not seen.process.startswith(CONTROLLER):
        return
    rs = seen.view.get(ReplicaSet, str(seen.key))
    if rs is not None and is_deleting(rs):
        yield f"{seen.sentence()}, for the ReplicaSet {seen.key}, which is being deleted"


@frozen
class Gone:
    """The uids of the pods that the controller has deleted and may still see."""

    uids: frozenset[str] = frozenset()


@history(
    "kube",
    source="controller_utils.go: expectations of deletions [RS-1]",
    start=Gone(),
    sees=(ReconcileBegan, Asked, Answered),
    by=(CONTROLLER,),
)
def only_surplus_pods_are_deleted(
    gone: Gone, seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, Gone]:
    """A ReplicaSet keeps as many pods as its spec says, those that go already left out.

    After a crash, when an answer was an error and when it has waited for five minutes, the
    controller cannot know.
    """
    if not seen.process.startswith(CONTROLLER):
        return gone
    if isinstance(seen, Answered):
        return gone if seen.response.ok else Gone()
    rs = seen.view.get(ReplicaSet, str(seen.key))
    if rs is None:
        return gone
    if isinstance(seen, ReconcileBegan):
        waits = seen.memory.get(rs.metadata.uid)
        has_given_up = waits is None or seen.view.now - int(waits.since) > EXPIRY_SECONDS
        return Gone() if has_given_up and gone.uids else gone
    if not isinstance(seen.request, Delete) or has_orphans(seen.view, rs, Pod):
        return gone
    there = [pod for pod in seen.view.managed_by(Pod, rs.metadata.uid) if counts_for(rs, pod)]
    uids = gone.uids | {pod.metadata.uid for pod in there if pod_key(pod) == seen.request.key}
    left = sum(pod.metadata.uid not in uids for pod in there)
    if left < rs.spec.replicas:
        yield f"{seen.sentence()}: {left} pods are left for {seen.key}, not {rs.spec.replicas}"
    return Gone(uids)


def pod_key(pod: Pod) -> str:
    """Its key, as deletions name it."""
    return f"{pod.metadata.namespace}/{pod.metadata.name}"
