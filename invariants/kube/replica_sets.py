"""What the controller of ReplicaSets goes by: which one it looks at, and which pods go first.

Sources: Kubernetes documentation (ReplicaSet: scaling, non-template pod acquisitions), KEP-2185 and
the event handlers of ``replica_set.go``. Rules of this file: the order is told anew here, from the
fields of the pods that the controller sees.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import floor, inf, log2
from typing import Any

from wavetank.invariants.invariant import history, transition
from wavetank.invariants.kube.pods import counts, counts_for
from wavetank.invariants.selection import selects
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import ReplicaSet
from wavetank.model.apiserver.requests import Delete
from wavetank.model.client.controller import WatchEvent
from wavetank.model.client.observed import Asked, Notified
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.world import Action

CONTROLLER = "replicaset-controller"
COST = "controller.kubernetes.io/pod-deletion-cost"


def _manager(pod: Pod | None) -> str | None:
    """The key of the ReplicaSet that manages it, "" for a manager of another kind."""
    owner = None if pod is None else controller_of(pod)
    if pod is None or owner is None:
        return None
    return f"{pod.metadata.namespace}/{owner.name}" if owner.kind == ReplicaSet.kind else ""


def _is_new_orphan(event: WatchEvent) -> bool:
    """Whether it stays, and has just appeared, lost its manager or got other labels."""
    pod, old = event.obj, event.old
    if event.type == "DELETED" or is_deleting(pod) or _manager(pod) is not None:
        return False
    return old is None or _manager(old) is not None or old.metadata.labels != pod.metadata.labels


def _concerns(event: WatchEvent, key: str, rs: Any) -> bool:
    about = event.obj.metadata
    return key in (_manager(event.obj), _manager(event.old)) or (
        _is_new_orphan(event)
        and about.namespace == rs.metadata.namespace
        and selects(rs.spec.selector, about.labels)
    )


@transition(
    "kube",
    source="replica_set.go: addPod, updatePod, deletePod [RS-2, OWN-1, HOT-1]",
    sees=(Notified,),
    by=(CONTROLLER,),
)
def a_pod_wakes_its_replica_set(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Notified, ...]
) -> Iterator[str]:
    """News of a pod queues who has or had it, or who can take in a new orphan, and no others."""
    for told in observed:
        if told.stream != Pod.kind:
            continue
        had, has = (plane.processes[told.process].queue for plane in (before, after))
        known = after.informers[ReplicaSet.kind][told.process].objects
        for event in told.events:
            for key in known if _is_new_orphan(event) else (_manager(event.obj) or "",):
                if key not in has and key in known and _concerns(event, key, known[key].obj):
                    yield f"{told.sentence()}, and does not look at {key}"
        for key in map(str, has[len(had) :]):
            if key in known and not any(_concerns(e, key, known[key].obj) for e in told.events):
                yield f"{told.sentence()}, and looks at {key}, which that does not concern"


def _doublings(moment: int | None, now: int) -> float:
    """Of the nanoseconds since then; what has no time is the newest of all."""
    if not moment:
        return -inf
    return floor(log2((now - moment) * 10**9)) if now > moment else -1


def _rank(pod: Pod, crowd: list[str], now: int) -> dict[str, Any]:
    """Why a pod goes sooner: the first of these in which two differ decides, for the less."""
    status, cost = pod.status, pod.metadata.annotations.get(COST, "0")
    ready = [each for each in status.conditions if (each.type, each.status) == ("Ready", "True")]
    return {
        "it has no node": pod.spec.node_name != "",
        "it is further from running": {"Unknown": 1, "Running": 2}.get(status.phase, 0),
        "it is not ready": bool(ready),
        "it costs less": int(cost) if cost.removeprefix("-").isdecimal() else 0,
        "its node has more of its Deployment": -crowd.count(pod.spec.node_name),
        "it is ready for a shorter time": ready and _doublings(ready[0].last_transition_time, now),
        "it was restarted more often": -max(
            (each.restart_count for each in status.container_statuses), default=0
        ),
        "it is younger": _doublings(pod.metadata.creation_timestamp, now),
        "its uid comes first": pod.metadata.uid,
    }


def _crowd(view: View, rs: ReplicaSet) -> list[str]:
    """The node of each pod that some ReplicaSet of the same manager selects."""
    manager = controller_of(rs)
    family = () if manager is None else tuple(view.managed_by(ReplicaSet, manager.uid))
    return [
        pod.spec.node_name
        for pod in view.list(Pod, rs.metadata.namespace)
        if counts(pod) and any(selects(each.spec.selector, pod.metadata.labels) for each in family)
    ]


@history(
    "kube",
    source="ReplicaSet documentation: scaling; KEP-2185; ActivePodsWithRanks",
    sees=(Asked,),
    by=(CONTROLLER,),
)
def the_least_useful_pods_go_first(nothing: None, seen: Asked) -> Iterator[str]:
    """A ReplicaSet keeps no pod that is less far, cheaper, more crowded or younger than one gone.

    It is asked at the first deletion of a sync that has adopted and released nothing.
    """
    view = seen.view
    if not seen.first or not isinstance(seen.request, Delete):
        return
    rs = view.get(ReplicaSet, str(seen.key))
    if rs is None:
        return
    going = getattr(seen.memory.get(rs.metadata.uid), "deletions", ())
    pods = [pod for pod in view.managed_by(Pod, rs.metadata.uid) if counts_for(rs, pod)]
    crowd = _crowd(view, rs)
    ranks = {key_of(pod): _rank(pod, crowd, view.now) for pod in pods}
    order = sorted(pods, key=lambda pod: tuple(ranks[key_of(pod)].values()))
    goes = [key_of(pod) for pod in order if pod.metadata.uid in going]
    stays = [key_of(pod) for pod in order if pod.metadata.uid not in going]
    if goes and stays:
        last, first = ranks[goes[-1]], ranks[stays[0]]
        why = next(why for why in first if first[why] != last[why])
        if first[why] < last[why]:
            yield f"{seen.process} deletes {goes[-1]} and keeps {stays[0]}, though {why}"
