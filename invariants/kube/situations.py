"""What a run must come to, else it was blind: the doorsteps of rarer things.

Rules of this file: each is one condition that a bug in a controller needs before it can do harm.
Random walks go on from where one was reached.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import sometimes
from wavetank.invariants.kube.owners import COLLECTORS
from wavetank.invariants.kube.pods import has_ended, is_ready
from wavetank.invariants.kube.scheduling import is_scheduler
from wavetank.invariants.kube.views import processes, stored_keys
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.quota import PriorityClass
from wavetank.model.apiserver.requests import Bind, Get
from wavetank.model.client.observed import Answered
from wavetank.model.client.process import Process
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.sorts import ProcessName


def _nothing(plane: ControlPlane) -> None:
    """What is told by a ghost alone is looked at when that has changed."""


@ghost("kube", start=lambda plane: False, sees=(ApiEvent,))
def an_owner_came_again(
    has_been: bool, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> bool:
    """Whether an object was ever created while something was left of an earlier one of its name."""
    if has_been or seen.verb != "created" or seen.kind in ("Pod", "Lease"):
        return has_been
    meta = seen.obj.metadata
    return any(
        owner.kind == seen.kind and owner.name == meta.name and owner.uid != meta.uid
        for kv in after.store.keys.values()
        for owner in kv.value.metadata.owner_references
        if kv.value.metadata.namespace == meta.namespace
    )


@sometimes(
    "kube",
    source="garbagecollector.go: an owner is its uid",
    ghosts=(an_owner_came_again,),
    reads=_nothing,
    needs=lambda plane: plane.wishes > 1,
)
def an_owner_has_a_successor(nothing: None, came_again: bool) -> bool:
    """Something outlives its owner, and another object bears the owner's name."""
    return came_again


@ghost("kube", start=lambda plane: False, sees=(ApiEvent,))
def a_pod_got_ready_unseen(
    has_been: bool, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> bool:
    """Whether a pod ever got ready while a watch was closed whose owner did not know the pod."""
    if has_been or seen.kind != "Pod" or seen.verb != "updated":
        return has_been
    if is_ready(seen.before) or not is_ready(seen.obj):
        return has_been
    informers = after.informers.get("Pod", {}).values()
    return any(not each.connected and seen.key not in each.objects for each in informers)


@sometimes(
    "kube",
    source="client-go reflector: a list tells only what there is now",
    ghosts=(a_pod_got_ready_unseen,),
    reads=_nothing,
    needs=lambda plane: plane.config.faults.get("break watch", 0) > 0,
)
def a_pod_is_first_seen_ready(nothing: None, was_unseen: bool) -> bool:
    """Somebody will see a pod for the first time when nothing of it changes any more."""
    return was_unseen


@ghost("kube", start=lambda plane: False, sees=(Answered,))
def a_pod_was_not_bound(
    has_been: bool, before: ControlPlane, seen: Answered, after: ControlPlane
) -> bool:
    """Whether a binding was ever refused."""
    return has_been or (isinstance(seen.request, Bind) and not seen.response.ok)


@sometimes(
    "kube",
    source="schedule_one.go: handleBindingCycleError",
    ghosts=(a_pod_was_not_bound,),
    reads=_nothing,
    needs=lambda plane: plane.config.faults.get("refuse write", 0) > 0,
)
def a_binding_was_refused(nothing: None, was_refused: bool) -> bool:
    """The scheduler has to take back what it has assumed."""
    return was_refused


@sometimes(
    "kube",
    source="garbagecollector.go: attemptToDeleteItem, the live look",
    each=processes,
)
def an_owner_is_looked_for(name: str, process: Process) -> bool:
    """The garbage collector does not know an owner, and asks the API server for it."""
    running = process.running.values() if name in COLLECTORS else ()
    return any(isinstance(each.waiting.asked, Get) for each in running)


def _has_budgets(plane: ControlPlane) -> bool:
    return any(isinstance(each, PodDisruptionBudget) for each in plane.config.objects)


@sometimes("kube", source="disruption.go: disruptedPods", each=stored_keys, needs=_has_budgets)
def an_eviction_is_awaited(key: str, kv: KeyValue) -> bool:
    """A budget counts on a pod to go that was evicted."""
    return isinstance(kv.value, PodDisruptionBudget) and bool(kv.value.status.disrupted_pods)


@sometimes(
    "kube",
    source="Kubernetes documentation: Pod Priority and Preemption",
    each=processes,
    needs=lambda plane: any(isinstance(each, PriorityClass) for each in plane.config.objects),
)
def room_is_being_made(name: str, process: Process) -> bool:
    """A pod waits until less important ones have left its node."""
    if not is_scheduler(name) or not process.up:
        return False
    return bool(process.memory.preempting or process.memory.nominated)


@sometimes(
    "kube",
    source="Kubernetes documentation: Pod Lifecycle",
    each=stored_keys,
    needs=lambda plane: any(
        obj.kind == "Pod" and obj.spec.node_name
        for obj in (*plane.config.objects, *plane.config.edits)
    ),
)
def a_pod_has_ended(key: str, kv: KeyValue) -> bool:
    """A pod is at its end, and still there."""
    return kv.value.kind == "Pod" and has_ended(kv.value) and not is_deleting(kv.value)


@sometimes("kube", source="kubernetes/kubernetes issue 106361", each=processes)
def room_is_taken_by_an_assumed_pod_alone(name: str, process: Process) -> bool:
    """The scheduler has bound a pod and not seen it so, and another one waits for a node."""
    if not is_scheduler(name) or not process.up or process.running:
        return False
    return bool(process.memory.assumed and (process.queue or process.memory.failed))


def _may_make_pods_again(plane: ControlPlane) -> bool:
    return "scheduler" in plane.processes and any(each.kind == "Pod" for each in plane.config.edits)


def _late_bindings(plane: ControlPlane) -> Iterator[tuple[str | None, str | None]]:
    """Of each binding that is not yet sent: for which uid, and that of the pod of its name now."""
    scheduler = plane.processes.get(ProcessName("scheduler"))
    for each in () if scheduler is None else scheduler.running.values():
        if isinstance(each.request, Bind) and not each.sent:
            pod = plane.object("Pod", each.request.key)
            yield each.request.uid, None if pod is None else pod.metadata.uid


@sometimes("kube", source="API server: binding, preconditions [DEL-1]", needs=_may_make_pods_again)
def a_binding_is_under_way(plane: ControlPlane) -> bool:
    """The scheduler has chosen a node, and not yet told the API server."""
    return any(_late_bindings(plane))


@sometimes("kube", source="API server: binding, preconditions [DEL-1]", needs=_may_make_pods_again)
def a_binding_outlives_its_pod(plane: ControlPlane) -> bool:
    """The scheduler is about to bind a pod that is gone."""
    return any(now is None for _, now in _late_bindings(plane))


@sometimes("kube", source="API server: binding, preconditions [DEL-1]", needs=_may_make_pods_again)
def a_binding_meets_a_successor(plane: ControlPlane) -> bool:
    """The scheduler is about to bind a pod whose name another one bears by now."""
    return any(now not in (None, meant) for meant, now in _late_bindings(plane))
