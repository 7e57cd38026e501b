"""A controller that has nothing to do would have nothing to do if it started anew.

Source: Sieve, OSDI 2022, section 4.3. Who starts anew has lost its memory and missed every event,
so this is what the two metamorphic relations come to: neither a crash after any write nor a dropped
event leads to another quiet state. Rules of this file: the controller is held against itself on
purpose, run on a copy of the world; what it should do is said elsewhere. That costs as much as many
steps, so it is asked as time passes, in the worlds with ``rare_wishes``.
"""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.daemon_sets import may_have_missed_a_node
from wavetank.invariants.kube.objects import unlabelled_on_the_way
from wavetank.invariants.kube.scheduling import nodes_for, wants_a_node
from wavetank.invariants.kube.unwoken import Unwoken, unwoken
from wavetank.invariants.own.alone import started_anew
from wavetank.model.apiserver.requests import Bind
from wavetank.model.client.controller import Controller
from wavetank.model.client.observed import Asked
from wavetank.model.client.process import Process
from wavetank.model.cluster.cluster import CLIENTS, ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.scheduler.scheduler import SCHEDULER
from wavetank.model.world import Action
from wavetank.model.worlds.kube import ON_REQUEST, STOCK

SECONDS = 30
"""It is asked once in so long a time."""

WAKES_NOBODY = "ControllerRevision"
"""One that is lost is made again with the next sync, whenever that is."""

LEVEL_TRIGGERED = (
    "attachdetach-controller",
    "batch-garbage-collector",
    "cronjob-controller",
    "daemonset-controller",
    "database-operator",
    "deployment-controller",
    "disruption-controller",
    "endpointslice-controller",
    "garbage-collector",
    "job-controller",
    "namespace-controller",
    "persistentvolume-binder-controller",
    "replicaset-controller",
    "serviceaccount-controller",
    "sets-garbage-collector",
    "statefulset-controller",
    "ttl-after-finished-controller",
)
"""Those that events wake; the others look again and again anyway."""


def _is_missed_by_real_ones(plane: ControlPlane, name: str, first: ApiEvent) -> bool:
    """The disruption controller reads the sizes of workloads and does not watch them; that of
    StatefulSets is not woken by claims (anomaly C10), nor by revisions that are orphaned."""
    if name == "disruption-controller":
        return not isinstance(first.obj.spec.min_available, int)
    if name == "daemonset-controller":
        return any(may_have_missed_a_node(plane, each) for each in plane.objects("DaemonSet"))
    if name == "cronjob-controller":  # it does not try again to clear an old Job away
        return first.kind == "Job" and first.verb != "created"
    if name == "endpointslice-controller":  # a node that goes or moves does not wake it
        return name in plane.informers.get("Node", ())
    if name != "statefulset-controller":
        return False
    if first.kind == "StatefulSet" and first.obj.metadata.deletion_timestamp is not None:
        return True
    has_claims = any(each.spec.volume_claim_templates for each in plane.objects("StatefulSet"))
    return has_claims and (first.kind == "PersistentVolumeClaim" or first.verb == "created")


def _means_to_look(plane: ControlPlane, process: Process) -> bool:
    """Whether it has set itself a time; not the one by which it gives up what it has got since."""
    if process.name == SCHEDULER.name:  # the flush does not count
        return any(each.is_error for each in process.memory.failed.values())
    if process.name not in ("replicaset-controller", "daemonset-controller"):
        return bool(process.later)
    memory: Any = process.memory
    waits = not all(getattr(each, "fulfilled", False) for each in memory.values())
    waits = waits or any(key in process.written for _, key in process.later)  # for its own write
    owners = (*plane.objects("ReplicaSet"), *plane.objects("DaemonSet"))
    return bool(process.later) and (waits or any(each.spec.min_ready_seconds for each in owners))


def _is_idle(plane: ControlPlane, controller: Controller) -> bool:
    """It has seen all that there is, and neither works nor means to look again."""
    name, process = controller.name, plane.processes[controller.name]
    if (
        not process.up
        or process.queue
        or process.running
        or _means_to_look(plane, process)
        or process.candidacy
    ):
        return False
    return (
        not plane.is_behind(plane.connections[name])
        and all(
            name in plane.informers.get(stream, ()) and plane.is_watching(name, stream)
            for stream in plane.watched_by(controller)
        )
        and not plane.has_news(controller)
    )


@transition(
    "kube",
    source="Sieve, OSDI 2022, section 4.3 [LVL-1, CRASH-1]",
    when=attrgetter("clock"),
    ghosts=(unwoken,),
)
def a_restart_finds_nothing_undone(
    before: ControlPlane, action: Action, after: ControlPlane, asleep: Unwoken
) -> Iterator[str]:
    """What a controller leaves at rest is what it would leave had it crashed, or missed events."""
    if not before.config.rare_wishes or before.clock // SECONDS == after.clock // SECONDS:
        return
    if CLIENTS in before.processes:  # served clusters have other controllers of the same names
        return
    for each in (*STOCK, *ON_REQUEST):
        if (
            each.name in LEVEL_TRIGGERED
            and each.name in before.processes
            and _is_idle(before, each)
            and all(name != each.name for name, _ in asleep)
        ):
            changes = started_anew(each, before, turns=1).changes
            for seen in changes[:1] if all(c.kind != WAKES_NOBODY for c in changes) else ():
                if _is_missed_by_real_ones(before, each.name, seen):
                    continue
                deed = f"{seen.kind} {seen.key} {seen.verb}"
                yield f"{each.name} does nothing more, and would if it started again: {deed}"


@ghost("kube", start=lambda plane: False, sees=(Asked,))
def a_bound_pod_was_assumed_elsewhere(
    has_been: bool, before: ControlPlane, seen: Asked, after: ControlPlane
) -> bool:
    """Whether a scheduler that did not know of a pod's binding has chosen another node for it."""
    if has_been or not isinstance(seen.request, Bind):
        return has_been
    pod = after.object("Pod", seen.request.key)
    return pod is not None and pod.spec.node_name not in ("", seen.request.node_name)


@transition(
    "kube",
    source="scheduling_queue.go: queueing hints [SCHED-LIVE]",
    when=attrgetter("clock"),
    ghosts=(unlabelled_on_the_way, a_bound_pod_was_assumed_elsewhere),
)
def no_pod_has_to_wait_for_the_flush(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    unlabelled: frozenset[str],
    elsewhere: bool,
) -> Iterator[str]:
    """A scheduler that has seen all and has nothing to do has refused no pod that fits by now:
    what makes room wakes the pod, minutes before all of them are tried again.

    As in Kubernetes four things wake nobody: a pod that only begins to stop, and so counts no
    longer for a spread; one that loses its labels while it is being bound; one that turns out to
    be on another node than it was assumed on; and the end of a nomination that no status has told.
    """
    process = before.processes.get(SCHEDULER.name) if before.config.rare_wishes else None
    if process is None or not process.memory.failed or not _is_idle(before, SCHEDULER):
        return
    memory = process.memory
    if memory.nominated or memory.config or memory.plugins or elsewhere:
        return
    if any(each.waits_for for each in memory.assumed.values()):
        return
    pods = before.objects("Pod")
    if before.objects("PriorityClass") or any(each.spec.priority for each in pods):
        return
    some_stop = any(each.metadata.deletion_timestamp is not None for each in pods)
    for key in memory.failed:
        pod = before.object("Pod", key)
        is_plain = pod is not None and wants_a_node(pod) and not pod.spec.rest.get("volumes")
        is_plain = is_plain and not (some_stop and pod.spec.topology_spread_constraints)
        if is_plain and unlabelled:
            is_plain = not (pod.spec.topology_spread_constraints or pod.spec.affinity)
        if is_plain and (fitting := nodes_for(before, pod)):
            yield f"pod {key} fits on {fitting[0]}, and nothing has woken it"
