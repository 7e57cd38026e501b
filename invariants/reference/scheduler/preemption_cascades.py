"""Repeated preemption: cascades through the replacements of victims, and endless loops.

Source: Kubernetes documentation (Pod Priority and Preemption). ``preemption.py`` checks each single
decision.
"""

from __future__ import annotations

from collections.abc import Generator, Hashable, Iterator, Sequence

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import history, transition
from wavetank.invariants.kube.oracle.names import SCHEDULER_PROCESS
from wavetank.invariants.kube.oracle.state import was_fault_injected
from wavetank.invariants.reference.oracle.scheduling_cycle import SchedulingAttempt
from wavetank.invariants.reference.oracle.stale_snapshots import node_facts, placement_facts
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import with_subject
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Delete
from wavetank.model.client.observed import MakesRoom
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.values import frozen

LOOP_THRESHOLD = 3
"""Repetitions after which evictions for the same reason count as an endless loop."""

PreemptionVictims = frozenset[tuple[str, int, str, int]]


@frozen
class PreemptionCascade:
    """The preemptions so far.

    ``driven_out`` maps the (owner, priority) of each victim to the length of the chain of
    preemptions that evicted it. ``priorities`` holds the priorities of all preemptors.
    """

    driven_out: FrozenMap[tuple[str, int], int] = FrozenMap()
    priorities: frozenset[int] = frozenset()


def _owner_and_priority(pod: Pod) -> tuple[str, int]:
    """Return the (owner UID, priority) that a pod shares with its replacement."""
    owner = controller_of(pod)
    return (pod.metadata.uid if owner is None else owner.uid), pod.spec.priority


def record_preemption(so_far: PreemptionCascade, seen: MakesRoom) -> tuple[PreemptionCascade, int]:
    """Return the updated cascade and this preemption's depth in it, starting at 1."""
    pod = seen.view.get(Pod, seen.pod)
    if pod is None:
        return so_far, 0
    depth = so_far.driven_out.get(_owner_and_priority(pod), 0) + 1
    driven_out = so_far.driven_out
    for victim in filter(None, (seen.view.get(Pod, key) for key in seen.victims)):
        driven_out = driven_out.set(_owner_and_priority(victim), depth)
    priorities = so_far.priorities | {pod.spec.priority}
    return evolve(so_far, driven_out=driven_out, priorities=priorities), depth


@history(
    "kube",
    source="Kubernetes documentation: Pod Priority and Preemption",
    start=PreemptionCascade(),
    sees=(MakesRoom,),
)
def preemption_chain_bounded_by_priority_levels(
    so_far: PreemptionCascade, seen: MakesRoom
) -> Generator[str, None, PreemptionCascade]:
    """A chain of preemptions is no longer than the number of distinct preemptor priorities.

    In a chain, each preemptor replaces a victim of the previous preemption.
    """
    so_far, depth = record_preemption(so_far, seen)
    if depth > len(so_far.priorities):
        yield (
            f"{seen.sentence()}: this is preemption {depth} in a chain, but the number of "
            f"distinct preemptor priorities is only {len(so_far.priorities)}"
        )
    return so_far


@ghost("kube", start=lambda plane: False, sees=(MakesRoom,))
def a_lower_priority_pod_is_placed(
    found: bool, before: ControlPlane, seen: MakesRoom, after: ControlPlane
) -> bool:
    """Whether the last preemptor outranked a pod on its node, so that it could preempt."""
    pod = seen.view.get(Pod, seen.pod)
    if pod is None or not seen.victims:
        return found
    return any(
        node == seen.node and each.spec.priority < pod.spec.priority
        for each, node in SchedulingAttempt(seen.view, seen.memory, pod).placed
    )


@ghost(
    "kube",
    start=lambda plane: PreemptionVictims(),
    sees=(ApiEvent,),
    of=(Pod.kind,),
    only=Only(requests=(Delete,), writers=(SCHEDULER_PROCESS,)),
)
def preemption_victims(
    victims: PreemptionVictims, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> PreemptionVictims:
    """The owner UID, priority and node of each pod that a scheduler has deleted, and its rank."""
    return victims | {(*_owner_and_priority(seen.obj), seen.obj.spec.node_name, len(victims))}


@transition(
    "kube",
    source="kubernetes/community pull request 1228: cascades",
    sees=(ApiEvent,),
    of=(Pod.kind,),
    only=Only(writers=(SCHEDULER_PROCESS,)),
    ghosts=(preemption_victims,),
    anomaly="F11",
    unless=a_lower_priority_pod_is_placed,
)
def preemption_does_not_cascade(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    victims: PreemptionVictims,
) -> Iterator[str]:
    """The replacement of a preemption victim does not preempt other pods.

    Kubernetes does not promise this: a replacement preempts like any other pod.
    """
    for pod in after.objects(Pod.kind) if len(victims) > 1 else ():
        node, identity = pod.status.nominated_node_name, _owner_and_priority(pod)
        ranks = [rank for *victim, _, rank in victims if tuple(victim) == identity] if node else []
        if ranks and any(
            on == node and priority < pod.spec.priority and rank > min(ranks)
            for _, priority, on, rank in victims
        ):
            yield (
                f"the preemption cascades: pod {key_of(pod)} preempts pods on node {node}, but is "
                "itself the replacement of a preempted pod"
            )


@frozen
class PreemptorHistory:
    """What each preemptor's last decision ``relied_on``, and the keys of those ``overtaken``.

    With the premises of a decision go the keys of the pods that were on its node then.
    """

    relied_on: FrozenMap[str, tuple[Hashable, frozenset[str]]] = FrozenMap()
    overtaken: frozenset[str] = frozenset()

    def __contains__(self, key: object) -> bool:
        return key in self.overtaken


def _preemption_inputs(attempt: SchedulingAttempt, node: str, victims: Sequence[str]) -> Hashable:
    """Return what a preemption on this node relies on.

    That omits the pods there that the preemptor's scheduler must keep from taking its room.
    """
    pod = attempt.pod
    others = (
        (each, on)
        for each, on in (*attempt.placed, *attempt.nominated)
        if not is_deleting(each) and key_of(each) not in victims
        if on != node
        or each.spec.priority >= pod.spec.priority
        or each.spec.scheduler_name != pod.spec.scheduler_name
        or not each.status.conditions  # not bound by a scheduler
    )
    nodes = attempt.nodes.values()
    return (
        (pod.metadata.uid, pod.metadata.labels, pod.spec),
        placement_facts(others),
        node_facts(nodes),
        tuple(each.spec for each in nodes),
    )


@ghost(
    "kube",
    start=lambda plane: PreemptorHistory(),
    sees=(MakesRoom, ApiEvent),
    of=(Pod.kind,),
    only=Only(verbs=("created",)),
)
def a_preemption_was_overtaken(
    known: PreemptorHistory, before: ControlPlane, seen: MakesRoom | ApiEvent, after: ControlPlane
) -> PreemptorHistory:
    """The preemptors whose room a nomination did not protect between two of their preemptions.

    It does not protect against other schedulers, higher priorities, changes to nodes, or faults.
    Nor against pods that were already there: a lagging cache can still show earlier victims. Nor
    against pods that are created with a nodeName.
    """
    if isinstance(seen, ApiEvent):
        is_bypass = known.relied_on and seen.obj.spec.node_name
        return (
            PreemptorHistory(overtaken=known.overtaken.union(known.relied_on))
            if is_bypass
            else known
        )
    pod = seen.view.get(Pod, seen.pod)
    if pod is None or seen.pod in known:
        return known
    attempt, last = SchedulingAttempt(seen.view, seen.memory, pod), known.relied_on.get(seen.pod)
    if last is not None and (
        last[0] != _preemption_inputs(attempt, seen.node, ())
        or last[1].issuperset(seen.victims)
        or not attempt.is_certain(seen.node)
        or after.config.controller_replicas > 1
        or was_fault_injected(after, "crash process", "refuse write", "lose answer")
    ):
        return PreemptorHistory(known.relied_on.discard(seen.pod), known.overtaken | {seen.pod})
    premises = _preemption_inputs(attempt, seen.node, seen.victims)
    present = frozenset(key_of(each) for each, on in attempt.placed if on == seen.node)
    return PreemptorHistory(known.relied_on.set(seen.pod, (premises, present)), known.overtaken)


@history(
    "kube",
    source="kubernetes/kubernetes issue 130429",
    start=FrozenMap(),
    sees=(MakesRoom,),
    anomaly="F9",
    unless=a_preemption_was_overtaken,
)
def preemption_does_not_repeat_endlessly(
    victims: FrozenMap[str, frozenset[str]], seen: MakesRoom
) -> Generator[str, None, FrozenMap[str, frozenset[str]]]:
    """The scheduler does not keep preempting new victims for the same pod.

    Kubernetes reserves freed capacity only within one scheduler, and not against pods of higher
    priority.
    """
    so_far = victims.get(seen.pod, frozenset()) | set(seen.victims[:1])
    if len(so_far) >= LOOP_THRESHOLD:
        yield with_subject(
            seen.pod,
            f"{seen.sentence()}: preemption loop for pod {seen.pod} (victims so far: "
            f"{', '.join(sorted(so_far))})",
        )
    return victims.set(seen.pod, so_far)
