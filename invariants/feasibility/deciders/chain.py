"""Decider chain: runs the deciders, cheapest first, and minimises the reasons of a refutation.

Each decider returns a plan, a refutation, or None if it cannot decide.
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
"""Maximum number of independent sets of reasons to report."""

READABLE = 12
"""A set of reasons with more groups than this gets at most one second of minimisation."""


@frozen
class Decider:
    """One stage of the chain.

    - ``part``, ``seconds``: it gets this fraction of the remaining time, up to this many seconds.
    - ``pairs``: it runs only if the number of (pod kind, node) pairs is in this inclusive range.
    - ``is_for_rules``: it runs only if some constraint is more than a sum on each node.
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
"""Placements in order, as (group index, node name, number of pods)."""

Reason = int | str
"""The index of a group that must be placed, or the description of a constraint."""


def decide(instance: Instance, left: Left) -> tuple[Plan | Refuted | None, str]:
    """Return the first verdict of any decider, and that decider's name."""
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
    """Return the best placement found and the decider's name, or the reasons for infeasibility.

    The placement can be partial. Raises ``OutOfTime`` at the deadline.
    """
    filters = Filters(problem, left)
    instance = Instance(filters, filters.groups, filters.reasons, left)
    checker_share = 0.05 + 0.2 * min(problem.pods / 100_000, 1)
    found, by = decide(instance, share(left, 1 - checker_share))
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
    """Convert a plan over pod kinds and node indexes to groups and node names."""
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
    """Return how many pods must be dropped, heaviest first, for the rest to fit the bound."""
    if refuted.bound is None:
        return 1
    capacity, dropped = refuted.bound, 0
    for kind, weight in sorted(refuted.weights.items(), key=lambda each: each[1]):
        inside = min(instance.needed[kind], capacity // weight)
        capacity, dropped = capacity - inside * weight, dropped + instance.needed[kind] - inside
    return dropped


def _core(filters: Filters, instance: Instance, refuted: Refuted) -> list[Reason]:
    """Return the fewest groups that exceed the bound, and the constraints that apply to them."""
    weights = {
        g: weight * filters.groups[g].count
        for kind, weight in refuted.weights.items()
        for g in instance.groups[kind]
    }
    groups, total = [], 0
    for g in sorted(weights, key=lambda g: (-weights[g], g)):
        if refuted.bound is None or total <= refuted.bound:
            groups.append(g)
            total += weights[g]
    if refuted.reason:
        return [*sorted(groups), refuted.reason]
    present, rules = with_helpers(filters, groups, instance.reasons)
    applicable = {rule.reason for rule in rules} | {
        b.reason for g in present for b in filters.bars[g]
    }
    return [
        *sorted(groups),
        *sorted(applicable & instance.reasons, key=filters.reasons.__getitem__),
    ]


def _minimal(filters: Filters, core: Sequence[Reason], left: Left) -> tuple[list[Reason], bool]:
    """Remove redundant reasons. Return the rest, and whether all of them are proved necessary.

    A reason is necessary if a placement exists without it. A reason whose check is undecided is
    kept, but not counted as proved, and is retried after the others.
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
