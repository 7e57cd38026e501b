"""What must hold of what processes remember: it is about one object, not about a name.

Rules of this file: a memory is looked at when its process is done with a key, when it has had the
chance to set right what its informers have told meanwhile.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, transition
from wavetank.model.api.meta import controller_of, is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import ReplicaSet
from wavetank.model.apiserver.requests import Create, Delete, Get
from wavetank.model.client.observed import Answered, Asked, Notified, ReconcileBegan, ReconcileRan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

SCHEDULER, REPLICA_SETS = ProcessName("scheduler"), ProcessName("replicaset-controller")

EXPECT = ("replicaset-controller", "daemonset-controller", "job-controller")
"""Who makes pods, and waits until its cache shows them."""

SOON = 20
"""Rounds in which a cache catches up; after 30 the controllers give up what they wait for."""


@transition(
    "kube",
    source="kubernetes/kubernetes pull request 133565: one name, two uids [ID-1, GUARD-2]",
    sees=(ReconcileRan,),
)
def a_new_pod_is_not_taken_for_an_old_one(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ReconcileRan, ...]
) -> Iterator[str]:
    """Whatever the scheduler holds a pod for, it is that pod and not an earlier one of its name."""
    for ran in observed:
        if ran.process != SCHEDULER or ran.key in after.processes[SCHEDULER].queue:
            continue  # what has ended then may have begun before the new pod was there
        assumed = after.processes[SCHEDULER].memory.assumed.get(str(ran.key))
        cached = after.informers[Pod.kind][SCHEDULER].objects.get(str(ran.key))
        if assumed is not None and cached is not None and assumed.uid != cached.obj.metadata.uid:
            yield (
                f"scheduler is done with {ran.key} ({cached.obj.metadata.uid}), and still goes by "
                f"what it knows of {assumed.uid}: {ran.note}"
            )


@transition("kube", source="controller_utils.go: ExpectDeletions [RS-1]", sees=(Asked,))
def who_deletes_a_pod_waits_for_it_to_go(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Asked, ...]
) -> Iterator[str]:
    """A ReplicaSet's controller notes each pod that it deletes, while its cache still counts it."""
    for seen in observed:
        request, name = seen.request, seen.process
        if name != REPLICA_SETS or not isinstance(request, Delete):
            continue
        pod = after.informers[Pod.kind][name].objects.get(request.key)
        rs = after.informers["ReplicaSet"][name].objects.get(str(seen.key))
        if pod is None or rs is None or pod.obj.metadata.uid != request.uid:
            continue
        owner = controller_of(pod.obj)
        if is_deleting(pod.obj) or owner is None or owner.uid != rs.obj.metadata.uid:
            continue
        if request.uid not in getattr(after.processes[name].memory.get(owner.uid), "deletions", ()):
            yield f"{seen.sentence()}, and will count it again at its next look"


def _uid_of_owner(pod: Any) -> str:
    owner = controller_of(pod)
    return "" if owner is None else owner.uid


@transition(
    "kube",
    source="replica_set.go: addPod, deleteRS, manageReplicas [RS-1]",
    sees=(Notified, Answered, Asked),
    by=(REPLICA_SETS,),
)
def expected_pods_are_counted_one_by_one(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Any, ...]
) -> Iterator[str]:
    """A pod that appears, or is refused amid a batch, is one less; who is gone expects none."""
    name = observed[0].process  # there may be several, of which one leads
    was, now = (plane.processes[name].memory or {} for plane in (before, after))
    match observed:
        case [Notified(events=[event])] if event.kind == Pod.kind:
            uid, due = _uid_of_owner(event.obj), int(event.type == "ADDED")
        case [Answered(request=Create() as made) as answered, Asked(request=Create())]:
            uid, due = _uid_of_owner(made.obj), int(not answered.response.ok)
        case [Notified(events=[event])] if event.type == "DELETED":
            if event.obj.metadata.uid in now:
                yield f"{observed[0].sentence()}, and keeps what that has expected"
            return
        case _:
            return
    if uid in was and uid in now and (fewer := was[uid].creations - now[uid].creations) != due:
        yield f"{observed[0].sentence()}; it expects {fewer} pods fewer of {uid}, not {due}"


Unasked = FrozenMap[str, int]


@ghost("kube", start=lambda plane: Unasked(), sees=(Asked, ReconcileBegan))
def pods_not_asked_for(
    left: Unasked, before: ControlPlane, seen: Asked | ReconcileBegan, after: ControlPlane
) -> Unasked:
    """By controller of ReplicaSets: the pods that its last sync expects and has not asked for."""
    name = seen.process
    if not name.startswith(REPLICA_SETS):
        return left
    if isinstance(seen, ReconcileBegan):
        return left.discard(name)
    if not isinstance(seen.request, Create) or not isinstance(seen.request.obj, Pod):
        return left
    expected = getattr(seen.memory.get(_uid_of_owner(seen.request.obj)), "creations", 0)
    return left.set(name, left.get(name, expected) - 1)


@transition(
    "kube",
    source="replica_set.go: manageReplicas, skipped pods [RS-1, RS-2]",
    sees=(Answered, Asked),
    by=(REPLICA_SETS,),
    ghosts=(pods_not_asked_for,),
)
def only_pods_that_were_made_are_waited_for(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[Any, ...],
    left: Unasked,
) -> Iterator[str]:
    """Who stops making pods expects as many fewer as it has left out, and still all it has made."""
    last, *then = observed
    if not isinstance(last, Answered) or not isinstance(last.request, Create):
        return
    if not isinstance(last.request.obj, Pod) or any(isinstance(e.request, Create) for e in then):
        return
    uid, due = _uid_of_owner(last.request.obj), left.get(last.process, 0) + (not last.response.ok)
    was, now = (plane.processes[last.process].memory or {} for plane in (before, after))
    if uid in was and uid in now and (fewer := was[uid].creations - now[uid].creations) != due:
        yield f"{last.sentence()}, and is the last; it expects {fewer} pods fewer, not {due}"


@transition(
    "kube",
    source="replica_set.go: updatePod, deletePod; UIDTrackingControllerExpectations [RS-1]",
    sees=(Notified, Answered),
    by=(REPLICA_SETS,),
)
def a_deletion_is_waited_for_until_it_shows(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Any, ...]
) -> Iterator[str]:
    """A pod that is to go is ticked off when it is seen to go or that fails, and no sooner."""
    for told in observed:
        was, now = (plane.processes[told.process].memory or {} for plane in (before, after))
        for owner, uid, is_over in _news_of_pods(told, was):
            expected = owner in was and uid in was[owner].deletions
            if expected and is_over == (uid in now[owner].deletions):
                yield f"{told.sentence()}, and {'still' if is_over else 'no longer'} waits for it"


def _news_of_pods(told: Notified | Answered, owners: Iterable[str]) -> Iterator[tuple[Any, ...]]:
    """Whose pod it may be, its uid, and whether its deletion is over for who has asked for it."""
    if isinstance(told, Notified):
        for event in told.events if told.stream == Pod.kind else ():
            goes = event.type == "DELETED" or is_deleting(event.obj)
            yield _uid_of_owner(event.obj), event.obj.metadata.uid, goes
    elif isinstance(told.request, Delete):
        yield from ((owner, told.request.uid, not told.response.ok) for owner in owners)


@transition(
    "kube",
    source="replica_set.go: claimPods; controller_utils.go: ExpectationsTimeout [RS-2]",
    sees=(Asked, ReconcileRan),
    by=(REPLICA_SETS,),
)
def a_replica_set_is_looked_at_for_a_reason(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Any, ...]
) -> Iterator[str]:
    """It is read only to adopt, and synced again while it expects pods."""
    name = observed[0].process
    process = after.processes[name]
    match observed:
        case [*_, Asked(request=Get()) as asked]:
            if all(map(_uid_of_owner, asked.view.list(Pod))):
                yield f"{asked.sentence()}, and knows of no orphan"
        case [*_, ReconcileRan(requeue_after=None) as ran] if ran.note.endswith("pods"):
            rs = after.informers[ReplicaSet.kind][name].objects.get(str(ran.key))
            expected = (
                rs and ran.key not in process.queue and process.memory.get(rs.obj.metadata.uid)
            )
            if expected and (expected.creations > 0 or expected.deletions):
                yield f"{ran.sentence()}; should its watch never show them, it waits for ever"


@transition(
    "kube",
    source="KEP-5647: stale controller handling [RS-1]",
    sees=(Answered,),
    by=(*EXPECT, "statefulset-controller"),
)
def who_makes_a_pod_waits_for_its_version(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Answered, ...]
) -> Iterator[str]:
    """Since Kubernetes 1.36 a controller notes how far its cache has to come, to show a new pod."""
    for seen in observed if after.config.stale_controller_consistency else ():
        made = seen.response
        if isinstance(seen.request, Create) and made.ok and isinstance(made.obj, Pod):
            noted = after.processes[seen.process].written.values()
            if all(each.get(Pod.kind, 0) < made.resource_version for each in noted):
                yield f"{seen.sentence()} at {made.resource_version}, for which it will not wait"


@ghost("kube", start=lambda plane: frozenset[str](), sees=(ApiEvent,))
def may_miss_a_pod(
    owners: frozenset[str], before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> frozenset[str]:
    """The uids of those who have lost a pod before their controller has seen it as theirs.

    Or to somebody else. A list after a broken watch tells nothing of such a pod.
    """
    owner = controller_of(seen.before) if seen.kind == Pod.kind and seen.before else None
    if owner is None or (seen.verb != "deleted" and controller_of(seen.obj) == owner):
        return owners
    informer = before.informers.get(Pod.kind, FrozenMap()).get(
        ProcessName(f"{owner.kind.lower()}-controller")
    )
    shown = None if informer is None else informer.objects.get(seen.key)
    is_known = seen.verb == "deleted" and shown is not None and controller_of(shown.obj) == owner
    return owners if is_known else owners | {owner.uid}


@eventually(
    "kube",
    source="controller_utils.go: ControllerExpectations [RS-2, GUARD-1]",
    within=SOON,
    ghosts=(may_miss_a_pod,),
)
def nobody_waits_for_what_has_happened(
    plane: ControlPlane, excused: frozenset[str]
) -> Iterator[str]:
    """A controller whose cache is up to date waits for no pod to appear there, or to go."""
    uids = {pod.metadata.uid for pod in plane.objects(Pod.kind)}
    for name in EXPECT:
        process = plane.processes.get(ProcessName(name))
        memory: Any = None if process is None else process.memory
        for uid, expected in (memory or {}).items():
            gone = [pod for pod in getattr(expected, "deletions", ()) if pod not in uids]
            if uid not in excused and (getattr(expected, "creations", 0) > 0 or gone):
                waits = f"{expected.creations} pods of {uid} to appear and {len(gone)} to go"
                yield f"{name} waits for {waits}"
