"""The scheduling queue and cycle: no pod is lost, overtaken or wrongly left unschedulable.

Sources: ``scheduling_queue.go``, ``schedule_one.go`` and ``eventhandlers.go``. The scheduler is
compared with its own cache at the start and the end of each scheduling cycle.
"""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.names import SCHEDULER_PROCESS
from wavetank.invariants.kube.oracle.scheduling import (
    feasible_nodes,
    is_scheduler,
    needs_scheduling,
    scheduler_names,
)
from wavetank.invariants.kube.scheduler.placement import pods_unlabelled_before_binding_seen
from wavetank.invariants.reference.oracle.idleness import is_idle
from wavetank.invariants.reference.oracle.scheduling import scheduling_decision
from wavetank.invariants.reference.oracle.scheduling_cycle import SchedulingAttempt
from wavetank.invariants.reference.scheduler.requeueing import (
    pending_last_victim,
    waiting_for_the_flush,
)
from wavetank.invariants.topics import Only
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Bind, Get
from wavetank.model.client.observed import (
    Asked,
    MakesRoom,
    Notified,
    ReconcileBegan,
    Reserves,
)
from wavetank.model.client.process import Process
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Action
from wavetank.model.scheduler.scheduler import SCHEDULER

MAX_BACKOFF = 10
"""The default of ``podMaxBackoffSeconds``."""

FLUSH_INTERVAL = 300
"""The longest wait of an unschedulable pod, in seconds (``podMaxInUnschedulablePodsDuration``)."""


def _schedulable_pod(event: ReconcileBegan, key: Any) -> Pod | None:
    """Return the pod with this key if this scheduler must schedule it, else None."""
    pod = event.view.get(Pod, key)
    memory = event.memory
    if (
        pod is None
        or not needs_scheduling(pod)
        or pod.spec.scheduler_name not in scheduler_names([memory.config])
    ):
        return None
    return (
        None
        if any(plugin.pre_enqueue and plugin.pre_enqueue(pod) for plugin in memory.plugins)
        else pod
    )


def _next_retry(event: ReconcileBegan, until: int, backoff: int) -> int:
    """Return the next attempt of a pod that was retried after each backoff until a node came."""
    first_node_at = min(each.metadata.creation_timestamp for each in event.view.list(Node))
    config = event.memory.config
    longest = config.pod_max_backoff_seconds if config else MAX_BACKOFF
    while until < min(first_node_at, event.view.now):
        backoff = min(2 * backoff, longest)
        until += backoff
    return until


def _waits_for_backoff_or_victims(event: ReconcileBegan, pod: Pod, process: Process) -> bool:
    """Return whether the pod waits for its backoff, or for the requests of its preemption."""
    memory = event.memory
    failed = event.memory.failed.get(event.key)
    if failed and failed.had_no_nodes and event.view.list(Node):
        return _next_retry(event, failed.until, failed.backoff) > event.view.now
    if (
        failed
        and failed.until > event.view.now
        and (
            failed.is_error
            or SchedulingAttempt(event.view, memory, pod).setting("release") == "1.20"
        )
    ):
        return True
    is_preempting = memory.preempting.get(event.key) == pod.metadata.uid or pending_last_victim(
        event
    )
    return bool(is_preempting) and any(each.key == event.key for each in process.running.values())


def _started_cycles(observed: tuple[ReconcileBegan, ...]) -> Iterator[tuple[ReconcileBegan, Pod]]:
    for event in observed:
        pod = _schedulable_pod(event, event.key) if is_scheduler(event.process) else None
        if pod is not None:
            yield event, pod


@transition(
    "kube",
    source="scheduling_queue.go: PrioritySort; backoffQ",
    sees=(ReconcileBegan,),
    by=(SCHEDULER_PROCESS,),
)
def scheduler_pops_highest_priority_pod(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ReconcileBegan, ...]
) -> Iterator[str]:
    """No pod is popped from the queue while a pod with a higher priority is active."""
    for event, pod in _started_cycles(observed):
        for key in before.processes[event.process].queue:
            other = event.view.get(Pod, str(key))
            failed = event.memory.failed.get(key)
            if other is None or (failed is not None and failed.until > event.view.now):
                continue
            if other.spec.priority > pod.spec.priority and _schedulable_pod(event, key):
                yield (
                    f"{event.sentence()}, although pod {key} has a higher priority and is in the "
                    "active queue"
                )


@transition(
    "kube",
    source="scheduling_queue.go; schedule_one.go: FitError",
    sees=(ReconcileBegan,),
    by=(SCHEDULER_PROCESS,),
)
def scheduler_cycle_assumes_or_requeues_pod(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ReconcileBegan, ...]
) -> Iterator[str]:
    """A pod leaves its scheduling cycle either assumed or queued for another attempt.

    It is marked unschedulable only if it fits on no node, given the cached, assumed and nominated
    pods. Only its backoff or its own preemption postpones the cycle.
    """
    for event, pod in _started_cycles(observed):
        process = after.processes[event.process]
        key = str(event.key)
        memory = process.memory
        if key in memory.assumed or process.works_on(key):
            continue
        if key not in process.queue and all(key != each for _, each in process.later):
            yield (
                f"{event.process} lost track of pod {key}: after its scheduling cycle it has no "
                "node and is in no queue"
            )
        failed = memory.failed.get(key)
        if failed is event.memory.failed.get(key) and not _waits_for_backoff_or_victims(
            event, pod, process
        ):
            yield f"{event.sentence()}, but skips its cycle, although nothing holds the pod back"
        if failed is None or failed is event.memory.failed.get(key) or failed.is_error:
            continue
        # The timers that this cycle has set, as (due time, key).
        timers = {*process.later}.difference(before.processes[event.process].later)
        if any(key == each and due > event.view.now + FLUSH_INTERVAL for due, each in timers):
            yield f"{event.process} does not retry pod {key} within {FLUSH_INTERVAL} s"
        attempt = SchedulingAttempt(event.view, event.memory, pod)
        for name in filter(attempt.surely_fits, attempt.nodes):
            yield f"{event.process} marks pod {key} unschedulable, although it fits on node {name}"


@transition(
    "kube",
    source="schedule_one.go: skipPodSchedule",
    sees=(ReconcileBegan,),
    by=(SCHEDULER_PROCESS,),
)
def scheduler_skips_already_assumed_pod(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ReconcileBegan, ...]
) -> Iterator[str]:
    """A pod that is popped while its binding is in flight is not scheduled again."""
    for event, pod in _started_cycles(observed):
        old = event.memory
        new = after.processes[event.process].memory
        key = event.key
        assumed = old.assumed.get(key)
        if assumed is None or assumed.uid != pod.metadata.uid or assumed.waits_for:
            continue
        sent_request = len(after.processes[event.process].running) > len(
            before.processes[event.process].running
        )
        if sent_request or new.failed.get(key) != old.failed.get(key):
            yield (
                f"{event.process} schedules pod {key} again, although it is already assumed on "
                f"node {assumed.node_name}"
            )


@transition(
    "kube",
    source="schedule_one.go: assume, handleSchedulingFailure",
    sees=(ReconcileBegan, Asked, Reserves, MakesRoom),
    by=(SCHEDULER_PROCESS,),
)
def scheduler_assumes_or_nominates_only_by_decision(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Any, ...]
) -> Iterator[str]:
    """A scheduling cycle assumes or nominates a pod only through an observable decision.

    The other invariants rely on this to check every decision. A new nomination is also written to
    the pod's status, and no pod stays assumed once the cache shows it as bound or deleted.
    """
    for event, pod in _started_cycles(
        tuple(each for each in observed if isinstance(each, ReconcileBegan))
    ):
        old = event.memory
        new = after.processes[event.process].memory
        key = event.key
        choices = (
            scheduling_decision(each) for each in observed if isinstance(each, Asked | Reserves)
        )
        if key in new.assumed and key not in old.assumed and not any(choices):
            yield f"{event.process} assumes pod {key} without binding it or reporting a reservation"
        if key in new.nominated and new.nominated[key] != old.nominated.get(key):
            requests = (each.request for each in observed if isinstance(each, Asked))
            is_in_status = new.nominated[key].node_name == pod.status.nominated_node_name
            if not any(isinstance(each, MakesRoom) for each in observed):
                yield (
                    f"{event.process} nominates a node for pod {key} without reporting a preemption"
                )
            elif not is_in_status and Get(Pod.kind, str(key)) not in requests:
                yield (
                    f"{event.process} nominates a node for pod {key}, but does not set the pod's "
                    "status.nominatedNodeName"
                )
        if key in new.assumed and key not in old.assumed and key in new.nominated:
            yield f"{event.process} assumes pod {key}, but keeps its nomination"
        for other in new.assumed:
            if (cached := event.view.get(Pod, other)) is None or cached.spec.node_name:
                yield (
                    f"{event.process} still assumes pod {other}, although its cache shows the pod "
                    "as bound or deleted"
                )


@transition(
    "kube",
    source="eventhandlers.go: only pods without a node are queued",
    sees=(Notified,),
    by=(SCHEDULER_PROCESS,),
)
def scheduler_enqueues_only_pending_pods(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Notified, ...]
) -> Iterator[str]:
    """An event enqueues only its own pod, if that is unbound, and pods that are waiting.

    A bound or deleted pod is no longer unschedulable, and a new pod of the same name does not
    inherit its backoff.
    """
    for notified in (each for each in observed if is_scheduler(each.process)):
        old = before.processes[notified.process]
        new = after.processes[notified.process]
        pods = {e.key: e for each in observed for e in each.events if e.kind == Pod.kind}
        for key, event in pods.items():
            failed = new.memory.failed.get(key)
            pod = event.obj
            if failed and (
                event.type == "DELETED" or pod.spec.node_name or failed.uid != pod.metadata.uid
            ):
                yield (
                    f"{notified.sentence()}, but keeps the "
                    f"scheduling failure of pod {key}, which is "
                    "now bound, deleted or recreated"
                )
        for key in map(str, new.queue[len(old.queue) :]):
            waits = key in old.memory.assumed and old.memory.assumed[key].waits_for
            if not (
                waits
                or key in old.memory.failed
                or (key in pods and not pods[key].obj.spec.node_name)
            ):
                yield (
                    f"{notified.sentence()}, and enqueues pod {key}, which is not waiting to be "
                    "scheduled"
                )


@ghost("kube", start=lambda plane: False, sees=(Asked,), only=Only(requests=(Bind,)))
def a_bound_pod_was_assumed_elsewhere(
    has_happened: bool, before: ControlPlane, event: Asked, after: ControlPlane
) -> bool:
    """Whether a scheduler has ever chosen another node for a pod that it did not know was bound."""
    if has_happened or not isinstance(event.request, Bind):
        return has_happened
    pod = after.object("Pod", event.request.key)
    return pod is not None and pod.spec.node_name not in ("", event.request.node_name)


@transition(
    "kube",
    source="scheduling_queue.go: queueing hints",
    when=attrgetter("clock"),
    ghosts=(
        pods_unlabelled_before_binding_seen,
        a_bound_pod_was_assumed_elsewhere,
        waiting_for_the_flush,
    ),
)
def scheduler_requeues_on_event_before_periodic_flush(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    unlabelled: frozenset[str],
    elsewhere: bool,
    excused: frozenset[str] = frozenset(),
) -> Iterator[str]:
    """An event that makes an unschedulable pod fit requeues it, without waiting for the periodic
    flush.

    This compares an idle scheduler with the store, in clusters of any size. The changes that
    requeue nothing in Kubernetes are listed in ``waiting_for_the_flush``.
    """
    process = before.processes.get(SCHEDULER.name) if before.config.rare_user_operations else None
    if process is None or not process.memory.failed or not is_idle(before, SCHEDULER):
        return
    memory = process.memory
    if memory.nominated or memory.config or memory.plugins or elsewhere:
        return
    if any(each.waits_for for each in memory.assumed.values()):
        return
    pods = before.objects("Pod")
    if before.objects("PriorityClass") or any(each.spec.priority for each in pods):
        return
    any_terminating = any(each.metadata.deletion_timestamp is not None for each in pods)
    for key in sorted(memory.failed.keys() - excused):
        pod = before.object("Pod", key)
        is_checked = pod is not None and needs_scheduling(pod) and not pod.spec.rest.get("volumes")
        is_checked = is_checked and not (any_terminating and pod.spec.topology_spread_constraints)
        if is_checked and unlabelled:
            is_checked = not (pod.spec.topology_spread_constraints or pod.spec.affinity)
        if is_checked and (fitting := feasible_nodes(before, pod)):
            yield (
                f"unschedulable pod {key} now fits on node {fitting[0]}, but no event has "
                "requeued it"
            )
