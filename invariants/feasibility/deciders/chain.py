"""The deciders in their order, the cheap ones first; and from a refutation to minimal reasons.

Each decider answers yes with a plan, no with a refutation, or nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from math import inf

from attrs import frozen

from wavetank.invariants.feasibility.answers import Infeasible
from wavetank.invariants.feasibility.deadline import Left, OutOfTime, share
from wavetank.invariants.feasibility.deciders.counting import count
from wavetank.invariants.feasibility.deciders.exact import PAIRS_MAX, pairs_of, solve_exactly
from wavetank.invariants.feasibility.deciders.filters import Filters
from wavetank.invariants.feasibility.deciders.greedy import (
    is_plain,
    place_greedily,
    place_losers_first,
)
from wavetank.invariants.feasibility.deciders.instance import Instance, Plan, Refuted, with_helpers
from wavetank.invariants.feasibility.deciders.integers import by_integers
from wavetank.invariants.feasibility.deciders.relaxation import relax
from wavetank.invariants.feasibility.deciders.repacking import by_parts, by_patterns, by_sums_alone
from wavetank.invariants.feasibility.problem import PODS_MAX, Problem
from wavetank.invariants.feasibility.words import demand_reason

SETS_MAX = 8
"""So many independent sets of reasons are looked for at most."""

READABLE = 12
"""Reasons about more groups than this get a second at most to be made minimal."""


@frozen
class Decider:
    """It gets a ``part`` of the time that is left, and at most so many ``seconds``.

    ``pairs``: it is asked where there are from so many to so many pairs of a kind and a node.
    ``is_for_rules``: and only where some rule is more than a sum on each node.
    """

    name: str
    decide: Callable[[Instance, Left], Plan | Refuted | None]
    part: float = 1.0
    seconds: float = inf
    pairs: tuple[float, float] = (0, inf)
    is_for_rules: bool = False


CHAIN = (
    Decider("counting", count),
    Decider("greedy", place_greedily),
    Decider("z3", solve_exactly, 0.2, 0.1, pairs=(0, 12)),
    Decider("relaxation", relax, 0.15),
    Decider("patterns", by_patterns, 0.7),
    Decider("z3", solve_exactly, 0.1, 0.2, pairs=(0, 400)),
    Decider("greedy", place_losers_first, 0.25, is_for_rules=True),
    Decider("patterns", by_sums_alone, 0.2, is_for_rules=True),
    Decider("parts", by_parts, 0.2, 600),
    Decider("z3", solve_exactly, 0.1, 2, pairs=(0, 400)),
    Decider("integers", by_integers, 0.6, 600, pairs=(0, 100_000), is_for_rules=True),
    Decider("parts", by_parts, 0.3, 600, pairs=(0, PAIRS_MAX)),
    Decider("z3", solve_exactly, pairs=(0, PAIRS_MAX)),
    Decider("parts", by_parts, pairs=(PAIRS_MAX + 1, inf)),
)

Placed = Iterator[tuple[int, str, int]]
"""In order: the number of a group, a node, and how many of its pods go there."""

Reason = int | str
"""That the group of this number must be placed, or the words of a rule."""


def decide(instance: Instance, left: Left) -> tuple[Plan | Refuted | None, str]:
    """The first answer, and who gave it."""
    pairs, has_rules = pairs_of(instance), not all(map(is_plain, instance.rules))
    for each in CHAIN if sum(instance.counts) <= PODS_MAX else CHAIN[:1]:
        if (
            each.pairs[0] <= pairs <= each.pairs[1]
            and has_rules >= each.is_for_rules
            and left() > 0
        ):
            with suppress(OutOfTime):
                found = each.decide(instance, share(left, each.part, each.seconds))
                if found is not None:
                    return found, each.name
    return None, ""


def place(problem: Problem, left: Left, explain: bool) -> tuple[Placed, str] | Infeasible:
    """As many pods as were placed, and by whom; or why not all can be. Raises ``OutOfTime``."""
    filters = Filters(problem, left)
    instance = Instance(filters, filters.groups, filters.reasons, left)
    for_the_checker = 0.05 + 0.2 * min(problem.pods / 100_000, 1)
    found, by = decide(instance, share(left, 1 - for_the_checker))
    if not isinstance(found, Refuted):
        return by_group(instance, instance.best if found is None else found), by
    summary, out = found.summary, _stay_out(instance, found)
    sets: list[tuple[str, ...]] = []
    minimal, wanted = explain, set(filters.groups)
    with suppress(OutOfTime):
        while isinstance(found, Refuted):
            core = _core(filters, instance, found)
            is_short = sum(isinstance(each, int) for each in core) <= READABLE
            if explain:
                core, is_proved = _minimal(filters, core, share(left, 0.5, inf if is_short else 1))
                minimal &= is_proved
            sets.append(
                tuple(r if isinstance(r, str) else demand_reason(problem.groups[r]) for r in core)
            )
            wanted.difference_update(core)
            if not explain or not wanted or len(sets) == SETS_MAX:
                break
            instance = Instance(filters, sorted(wanted), filters.reasons, left)
            is_small = pairs_of(instance) <= 100
            found = decide(instance, share(left, 0.25))[0] if is_small else count(instance, left)
    return Infeasible(sets[0], tuple(sets[1:]), minimal, summary, max(out, len(sets)), by)


def by_group(instance: Instance, plan: Plan) -> Placed:
    """The plan in groups and names of nodes again."""
    names = [room.name for room in instance.problem.nodes]
    waiting = [group.count for group in instance.problem.groups]
    groups = [own[::-1] for own in instance.groups]
    for kind, nodes, counts in plan:
        for node, pods in zip(nodes.tolist(), counts.tolist(), strict=True):
            while pods:
                g = groups[kind][-1]
                now = min(pods, waiting[g])
                yield g, names[node], now
                pods, waiting[g] = pods - now, waiting[g] - now
                if not waiting[g]:
                    groups[kind].pop()


def _stay_out(instance: Instance, refuted: Refuted) -> int:
    """So many pods have to go, the heaviest first, before the rest is within the bound."""
    if refuted.bound is None:
        return 1
    room, out = refuted.bound, 0
    for kind, weight in sorted(refuted.weights.items(), key=lambda each: each[1]):
        inside = min(instance.needed[kind], room // weight)
        room, out = room - inside * weight, out + instance.needed[kind] - inside
    return out


def _core(filters: Filters, instance: Instance, refuted: Refuted) -> list[Reason]:
    """The fewest groups that break the bound, and the rules that bear on them."""
    weights = {
        g: weight * filters.groups[g].count
        for kind, weight in refuted.weights.items()
        for g in instance.groups[kind]
    }
    groups, together = [], 0
    for g in sorted(weights, key=lambda g: (-weights[g], g)):
        if refuted.bound is None or together <= refuted.bound:
            groups.append(g)
            together += weights[g]
    if refuted.reason:
        return [*sorted(groups), refuted.reason]
    present, rules = with_helpers(filters, groups, instance.reasons)
    said = {rule.reason for rule in rules} | {b.reason for g in present for b in filters.bars[g]}
    return [*sorted(groups), *sorted(said & instance.reasons, key=filters.reasons.__getitem__)]


def _minimal(filters: Filters, core: Sequence[Reason], left: Left) -> tuple[list[Reason], bool]:
    """Without each reason that can be left out; and whether all others were shown to be needed.

    A reason is needed when there is a placement without it. One whose check ends without an answer
    stays, is tried again when the others have had their turn, and proves nothing.
    """
    kept, needed = list(core), set[Reason]()
    with suppress(OutOfTime):
        for part in (0.05, 0.5):
            for reason in kept[::-1]:
                if reason in needed or reason not in kept:
                    continue
                groups = [each for each in kept if isinstance(each, int) and each != reason]
                rules = {each for each in kept if isinstance(each, str) and each != reason}
                instance = Instance(filters, groups, rules, left)
                found = decide(instance, share(left, part))[0] if groups else []
                if isinstance(found, Refuted):
                    kept = _core(filters, instance, found)
                elif found is not None:
                    needed.add(reason)
    return kept, needed.issuperset(kept)
