"""What must hold of preemption: who has to go, for whom, where, and that it was worth it.

Sources: Kubernetes documentation (Pod Priority and Preemption), and ``kubernetes_invariants`` names
in brackets. Rules of this file: a decision is held against what the scheduler knew when it made it;
whether a pod fits is told by ``pods.py``, and what room on a node would cost is reckoned here.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping, Sequence
from typing import Any

from attrs import frozen

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.budgets import guarded
from wavetank.invariants.kube.pods import Placed, why_not_on
from wavetank.invariants.kube.scheduling import SCHEDULER, chosen, placed_as_known
from wavetank.invariants.selection import selects
from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.apiserver.requests import Bind
from wavetank.model.client.observed import Asked, MakesRoom, Notified, ReconcileBegan, Reserves
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

ALL_TRIED = 100
"""Nodes up to which each is tried; of more a sample is."""

LOWEST = -(2**31)
"""The lowest priority that there can be."""


def _around(
    view: View, memory: Any, pod: Pod, key: str
) -> tuple[Mapping[str, Node], list[tuple[Pod, str]]]:
    """The nodes by name; and what takes room beside the pod, also what room is being made for."""
    nodes = {each.metadata.name: each for each in view.list(Node)}
    return nodes, [
        *placed_as_known(view, memory.assumed, key),
        *_expected(view, memory, pod, key),
    ]


def _expected(view: View, memory: Any, pod: Pod, key: str) -> Iterator[tuple[Pod, str]]:
    """The other pods for which room is being made that are no less important, each with where."""
    for other, each in memory.nominated.items():
        waiting = view.get(Pod, other)
        if waiting is None or other == key or waiting.metadata.uid != each.uid:
            continue
        if waiting.spec.priority >= pod.spec.priority and not waiting.spec.node_name:
            yield waiting, each.node_name


@history(
    "kube",
    source="Pod Priority and Preemption: pods with lower priority are preempted [PRE-2]",
    sees=(MakesRoom,),
)
def only_less_important_pods_make_room(
    nothing: None, seen: MakesRoom
) -> Generator[str, None, None]:
    """Whoever has to go for a pod's sake has a lower priority than that pod."""
    pod = seen.view.get(Pod, seen.pod)
    for key in seen.victims:
        victim = seen.view.get(Pod, key)
        if pod is None or victim is None or victim.spec.priority >= pod.spec.priority:
            yield f"{seen.sentence()}, though {key} is no less important"


@history(
    "kube",
    source="default_preemption.go: SelectVictimsOnNode [PRE-2]",
    sees=(MakesRoom,),
)
def victims_are_what_it_takes(nothing: None, seen: MakesRoom) -> Generator[str, None, None]:
    """When the victims are gone the pod fits on the node, and without any of them going it would
    not."""
    pod = seen.view.get(Pod, seen.pod)
    if pod is None:
        return
    nodes, placed = _around(seen.view, seen.memory, pod, seen.pod)
    node = nodes[seen.node]
    left = [(each, name) for each, name in placed if key_of(each) not in seen.victims]
    why = why_not_on(pod, node, nodes, left)
    if why is not None:
        yield f"{seen.sentence()}, and then it does not fit: {why}"
    for victim in (each for each in placed if key_of(each[0]) in seen.victims):
        if (
            _is_plain(pod)
            and not seen.memory.plugins
            and why_not_on(pod, node, nodes, [*left, victim]) is None
        ):
            yield f"{seen.sentence()}, though it fits beside {key_of(victim[0])}"


def _is_plain(pod: Pod) -> bool:
    """Whether one more pod beside it never helps it to fit."""
    spec = pod.spec
    return not (spec.topology_spread_constraints or (spec.affinity and spec.affinity.pod))


Price = tuple[int, int, int, int, int]
"""What room costs, the worst first: budgets broken, the priority of the most important victim, the
sum of all, how many there are, and for how long the most important of them has not run."""


@history(
    "kube",
    source="preemption.go: pickOneNodeForPreemption [PRE-1]",
    sees=(MakesRoom,),
)
def room_is_made_where_it_costs_least(nothing: None, seen: MakesRoom) -> Generator[str, None, None]:
    """No other node could have been had for less: budgets come first, then who has to go."""
    pod = seen.view.get(Pod, seen.pod)
    if (
        pod is None
        or not _is_plain(pod)
        or seen.memory.plugins
        or len(seen.view.cache(Node)) > ALL_TRIED
    ):
        return
    nodes, placed = _around(seen.view, seen.memory, pod, seen.pod)
    known = PodDisruptionBudget.kind in seen.view.kinds
    budgets = seen.view.list(PodDisruptionBudget) if known else ()
    prices = {name: price(pod, node, nodes, placed, budgets) for name, node in nodes.items()}
    here = prices[seen.node]
    for name, other in prices.items():
        if other is not None and (here is None or other < here):
            yield f"{seen.sentence()}; on {name} it would cost less: {other} against {here}"


def price(
    pod: Pod,
    node: Node,
    nodes: Mapping[str, Node],
    placed: Placed,
    budgets: Sequence[PodDisruptionBudget],
) -> Price | None:
    """What it costs to have room for the pod on the node, None where there is none to be had.

    As many as possible stay, the important ones first, and before them those whose budget would be
    broken.
    """
    name, least = node.metadata.name, pod.spec.priority
    there = [each for each, on in placed if on == name and each.spec.priority < least]
    stay = [(each, on) for each, on in placed if on != name or each.spec.priority >= least]
    if not there or why_not_on(pod, node, nodes, stay) is not None:
        return None
    there.sort(key=lambda each: (-each.spec.priority, _begun(each)))
    broken = _over_budget(there, budgets)
    victims: list[Pod] = []
    for each in sorted(there, key=lambda each: key_of(each) not in broken):
        if why_not_on(pod, node, nodes, [*stay, (each, name)]) is None:
            stay.append((each, name))
        else:
            victims.append(each)
    if not victims:
        return None
    highest = max(each.spec.priority for each in victims)
    return (
        sum(key_of(each) in broken for each in victims),
        highest,
        sum(each.spec.priority - LOWEST for each in victims),
        len(victims),
        -min(_begun(each) for each in victims if each.spec.priority == highest),
    )


def _begun(pod: Pod) -> int:
    """When it was started; one that was not yet comes last."""
    return 2**62 if pod.status.start_time is None else pod.status.start_time


def _over_budget(pods: Sequence[Pod], budgets: Sequence[PodDisruptionBudget]) -> set[str]:
    """The keys of those whose going would break a budget if all went in this order."""
    over: set[str] = set()
    for budget in budgets:
        if budget.spec.selector in (None, LabelSelector()):
            continue
        awaited = budget.status.disrupted_pods
        counted = [each for each in guarded(budget, pods) if each.metadata.name not in awaited]
        over |= {key_of(each) for each in counted[budget.status.disruptions_allowed :]}
    return over


@frozen
class Kept:
    """Room that was made: for whom (``uid``, ``priority``) and where (``node``)."""

    uid: str
    priority: int
    node: str


@history(
    "kube",
    source="kubernetes/kubernetes issue 72124: the room that a preemptor has made [PRE-3]",
    start=FrozenMap(),
    sees=(MakesRoom, ReconcileBegan, Notified, Asked, Reserves),
    by=(SCHEDULER,),
)
def room_that_is_made_is_kept(
    rooms: FrozenMap[str, Kept], seen: MakesRoom | ReconcileBegan | Notified | Asked | Reserves
) -> Generator[str, None, FrozenMap[str, Kept]]:
    """A pod is not bound into room that the scheduler has made for a more important one.

    From the decision until the scheduler looks at that pod again, or a late write of its status
    names another node or none (``UpdateNominatedPod``); then it is held to what it remembers.
    """
    if isinstance(seen, Notified):
        for event in seen.events:
            if event.kind == Pod.kind and event.key in rooms and event.old is not None:
                was, now = (each.status.nominated_node_name for each in (event.old, event.obj))
                if (was or now) and now != rooms[event.key].node:
                    rooms = rooms.discard(event.key)
        return rooms
    if isinstance(seen, MakesRoom):
        pod = seen.view.get(Pod, seen.pod)
        if pod is None:
            return rooms
        least = pod.spec.priority
        gone = [k for k, each in rooms.items() if each.node == seen.node and each.priority < least]
        for key in gone:
            rooms = rooms.discard(key)
        return rooms.set(seen.pod, Kept(pod.metadata.uid, least, seen.node))
    if isinstance(seen, ReconcileBegan):
        return rooms.discard(str(seen.key)) if seen.key in rooms else rooms
    choice, view, memory = chosen(seen), seen.view, seen.memory
    if choice is None:
        return rooms
    request = Bind(*choice)
    bound, node = view.get(Pod, request.key), view.get(Node, request.node_name)
    if bound is None or node is None or not (rooms or memory.nominated):
        return rooms
    nodes = {each.metadata.name: each for each in view.list(Node)}
    there = list(placed_as_known(view, memory.assumed, request.key))
    expected = list(_expected(view, memory, bound, request.key))
    known = {key_of(each) for each, _ in (*there, *expected)}
    for key, kept in rooms.items():
        waiting = view.get(Pod, key)
        if waiting is None or waiting.metadata.uid != kept.uid or waiting.spec.node_name:
            continue
        # A scheduler that has started anew since knows of it only what the status tells.
        waits = key in memory.failed and key not in known and key != request.key
        if waits and kept.priority >= bound.spec.priority:
            expected.append((waiting, kept.node))
    why = why_not_on(bound, node, nodes, [*there, *expected])
    if why is not None and why_not_on(bound, node, nodes, there) is None:
        whom = ", ".join(key_of(each) for each, name in expected if name == request.node_name)
        yield f"{seen.sentence()}, where room was made for {whom}: {why}"
    return rooms


@frozen
class Cascade:
    """What preemptions have led to so far.

    ``driven_out``: by owner and priority of pods that had to go, how many preemptions stand before
    that, one the consequence of the other. ``priorities``: of all pods that room was made for.
    """

    driven_out: FrozenMap[tuple[str, int], int] = FrozenMap()
    priorities: frozenset[int] = frozenset()


def _line(pod: Pod) -> tuple[str, int]:
    """What a pod has in common with the one that is made in its place."""
    owner = controller_of(pod)
    return (pod.metadata.uid if owner is None else owner.uid), pod.spec.priority


def _followed(so_far: Cascade, seen: MakesRoom) -> tuple[Cascade, int]:
    """What it has led to by now, and the place of this preemption in its cascade, from 1."""
    pod = seen.view.get(Pod, seen.pod)
    if pod is None:
        return so_far, 0
    place = so_far.driven_out.get(_line(pod), 0) + 1
    driven_out = so_far.driven_out
    for victim in filter(None, (seen.view.get(Pod, key) for key in seen.victims)):
        driven_out = driven_out.set(_line(victim), place)
    priorities = so_far.priorities | {pod.spec.priority}
    return evolve(so_far, driven_out=driven_out, priorities=priorities), place


@history(
    "kube",
    source="Pod Priority and Preemption [PRE-4]",
    start=Cascade(),
    sees=(MakesRoom,),
)
def a_cascade_goes_down(so_far: Cascade, seen: MakesRoom) -> Generator[str, None, Cascade]:
    """One arrival leads to no more preemptions, each for the last one's victims, than there are
    priorities."""
    so_far, place = _followed(so_far, seen)
    if place > len(so_far.priorities):
        yield f"{seen.sentence()}: the preemption number {place} that follows from another"
    return so_far


@history(
    "kube",
    source="kubernetes/community pull request 1228: cascades",
    start=Cascade(),
    sees=(MakesRoom,),
    anomaly="F11",
)
def one_arrival_drives_out_once(so_far: Cascade, seen: MakesRoom) -> Generator[str, None, Cascade]:
    """Nobody has to go for the sake of a pod that only stands in for a victim."""
    so_far, place = _followed(so_far, seen)
    if place > 1:
        yield f"{seen.sentence()}, which stands in for a pod that had to go itself"
    return so_far


@history(
    "kube",
    source="kubernetes/kubernetes issue 91492",
    sees=(MakesRoom,),
    anomaly="F7",
)
def preemption_keeps_within_budgets(nothing: None, seen: MakesRoom) -> Generator[str, None, None]:
    """Preemption takes no more pods than their budgets can spare."""
    if PodDisruptionBudget.kind not in seen.view.kinds:
        return
    victims = [pod for pod in (seen.view.get(Pod, key) for key in seen.victims) if pod is not None]
    for budget in seen.view.list(PodDisruptionBudget):
        mine = [pod for pod in victims if selects(budget.spec.selector, pod.metadata.labels)]
        spare = budget.status.disruptions_allowed
        if len(guarded(budget, mine)) > spare:
            yield f"{seen.sentence()}, though budget {key_of(budget)} can spare {spare}"
