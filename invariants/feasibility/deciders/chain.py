"""Decider chain: runs the deciders, cheapest first, and minimises the reasons of a refutation.

Each decider returns a plan, a refutation, or None if it cannot decide.

Counting comes before the solver, because z3 alone stalls from about 50 tight nodes. The time limit
is the only clock in ``invariants/``, and decides whether there is an answer, never which.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from math import inf

from attrs import frozen

from wavetank.invariants.feasibility.deadline import OutOfTime, TimeLeft, share_of_deadline
from wavetank.invariants.feasibility.deciders.counting import refute_by_counting
from wavetank.invariants.feasibility.deciders.exact import (
    MAX_Z3_PAIRS,
    count_kind_node_pairs,
    solve_exactly,
)
from wavetank.invariants.feasibility.deciders.filters import FilterConstraints
from wavetank.invariants.feasibility.deciders.greedy import (
    is_per_node_limit,
    place_by_squeaky_wheel,
    place_greedily,
)
from wavetank.invariants.feasibility.deciders.instance import (
    PlacementPlan,
    ProblemInstance,
    Refutation,
    add_enabling_groups,
)
from wavetank.invariants.feasibility.deciders.integer_program import solve_integer_program
from wavetank.invariants.feasibility.deciders.relaxation import refute_by_relaxation
from wavetank.invariants.feasibility.deciders.repacking import (
    refute_by_node_limits,
    repack_all_nodes,
    repack_node_subsets,
)
from wavetank.invariants.feasibility.messages import format_demand
from wavetank.invariants.feasibility.problem import MAX_PLACED_PODS, PlacementProblem
from wavetank.invariants.feasibility.results import Infeasible

MAX_REASON_SETS = 8
"""Maximum number of independent sets of reasons to report."""

MAX_READABLE_GROUPS = 12
"""A set of reasons with more groups than this gets at most one second of minimisation."""


@frozen
class DeciderStage:
    """One stage of the chain.

    - ``part``, ``seconds``: it gets this fraction of the remaining time, up to this many seconds.
    - ``pairs``: it runs only if the number of (pod kind, node) pairs is in this inclusive range.
    - ``is_for_rules``: it runs only if some constraint is more than a sum on each node.
    """

    name: str
    decide: Callable[[ProblemInstance, TimeLeft], PlacementPlan | Refutation | None]
    part: float = 1.0
    seconds: float = inf
    pairs: tuple[float, float] = (0, inf)
    is_for_rules: bool = False


DECIDER_CHAIN = (
    DeciderStage("counting", refute_by_counting),
    DeciderStage("greedy", place_greedily),
    DeciderStage("z3", solve_exactly, 0.2, 0.1, pairs=(0, 12)),
    DeciderStage("relaxation", refute_by_relaxation, 0.15),
    DeciderStage("patterns", repack_all_nodes, 0.7),
    DeciderStage("z3", solve_exactly, 0.1, 0.2, pairs=(0, 400)),
    DeciderStage("greedy", place_by_squeaky_wheel, 0.25, is_for_rules=True),
    DeciderStage("patterns", refute_by_node_limits, 0.2, is_for_rules=True),
    DeciderStage("parts", repack_node_subsets, 0.2, 600),
    DeciderStage("z3", solve_exactly, 0.1, 2, pairs=(0, 400)),
    DeciderStage(
        "integers", solve_integer_program, 0.6, 600, pairs=(0, 100_000), is_for_rules=True
    ),
    DeciderStage("parts", repack_node_subsets, 0.3, 600, pairs=(0, MAX_Z3_PAIRS)),
    DeciderStage("z3", solve_exactly, pairs=(0, MAX_Z3_PAIRS)),
    DeciderStage("parts", repack_node_subsets, pairs=(MAX_Z3_PAIRS + 1, inf)),
)

Placements = Iterator[tuple[int, str, int]]
"""Placements in order, as (group index, node name, number of pods)."""

CoreReason = int | str
"""The index of a group that must be placed, or the description of a constraint."""


def run_deciders(
    instance: ProblemInstance, left: TimeLeft
) -> tuple[PlacementPlan | Refutation | None, str]:
    """Return the first verdict of any decider, and that decider's name."""
    pairs, has_rules = (
        count_kind_node_pairs(instance),
        not all(map(is_per_node_limit, instance.rules)),
    )
    for each in DECIDER_CHAIN if sum(instance.counts) <= MAX_PLACED_PODS else DECIDER_CHAIN[:1]:
        if (
            each.pairs[0] <= pairs <= each.pairs[1]
            and has_rules >= each.is_for_rules
            and left() > 0
        ):
            with suppress(OutOfTime):
                found = each.decide(instance, share_of_deadline(left, each.part, each.seconds))
                if found is not None:
                    return found, each.name
    return None, ""


def solve_placement(
    problem: PlacementProblem, left: TimeLeft, explain: bool
) -> tuple[Placements, str] | Infeasible:
    """Return the best placement found and the decider's name, or the reasons for infeasibility.

    The placement can be partial. Raises ``OutOfTime`` at the deadline.
    """
    filters = FilterConstraints(problem, left)
    instance = ProblemInstance(filters, filters.groups, filters.reasons, left)
    checker_share = 0.05 + 0.2 * min(problem.pods / 100_000, 1)
    found, by = run_deciders(instance, share_of_deadline(left, 1 - checker_share))
    if not isinstance(found, Refutation):
        return decode_plan(instance, instance.best if found is None else found), by
    summary, out = found.summary, _min_unplaced_pods(instance, found)
    sets: list[tuple[str, ...]] = []
    minimal, wanted = explain, set(filters.groups)
    with suppress(OutOfTime):
        while isinstance(found, Refutation):
            core = _extract_unsat_core(filters, instance, found)
            is_short = sum(isinstance(each, int) for each in core) <= MAX_READABLE_GROUPS
            if explain:
                core, is_proved = _minimize_unsat_core(
                    filters, core, share_of_deadline(left, 0.5, inf if is_short else 1)
                )
                minimal &= is_proved
            sets.append(
                tuple(r if isinstance(r, str) else format_demand(problem.groups[r]) for r in core)
            )
            wanted.difference_update(core)
            if not explain or not wanted or len(sets) == MAX_REASON_SETS:
                break
            instance = ProblemInstance(filters, sorted(wanted), filters.reasons, left)
            is_small = count_kind_node_pairs(instance) <= 100
            found = (
                run_deciders(instance, share_of_deadline(left, 0.25))[0]
                if is_small
                else refute_by_counting(instance, left)
            )
    return Infeasible(sets[0], tuple(sets[1:]), minimal, summary, max(out, len(sets)), by)


def decode_plan(instance: ProblemInstance, plan: PlacementPlan) -> Placements:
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


def _min_unplaced_pods(instance: ProblemInstance, refuted: Refutation) -> int:
    """Return how many pods must be dropped, heaviest first, for the rest to fit the bound."""
    if refuted.bound is None:
        return 1
    capacity, dropped = refuted.bound, 0
    for kind, weight in sorted(refuted.weights.items(), key=lambda each: each[1]):
        inside = min(instance.needed[kind], capacity // weight)
        capacity, dropped = capacity - inside * weight, dropped + instance.needed[kind] - inside
    return dropped


def _extract_unsat_core(
    filters: FilterConstraints, instance: ProblemInstance, refuted: Refutation
) -> list[CoreReason]:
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
    present, rules = add_enabling_groups(filters, groups, instance.reasons)
    applicable = {rule.reason for rule in rules} | {
        b.reason for g in present for b in filters.bars[g]
    }
    return [
        *sorted(groups),
        *sorted(applicable & instance.reasons, key=filters.reasons.__getitem__),
    ]


def _minimize_unsat_core(
    filters: FilterConstraints, core: Sequence[CoreReason], left: TimeLeft
) -> tuple[list[CoreReason], bool]:
    """Remove redundant reasons. Return the rest, and whether all of them are proved necessary.

    A reason is necessary if a placement exists without it. A reason whose check is undecided is
    kept, but not counted as proved, and is retried after the others.
    """
    kept, needed = list(core), set[CoreReason]()
    with suppress(OutOfTime):
        for part in (0.05, 0.5):
            for reason in kept[::-1]:
                if reason in needed or reason not in kept:
                    continue
                groups = [each for each in kept if isinstance(each, int) and each != reason]
                rules = {each for each in kept if isinstance(each, str) and each != reason}
                instance = ProblemInstance(filters, groups, rules, left)
                found = run_deciders(instance, share_of_deadline(left, part))[0] if groups else []
                if isinstance(found, Refutation):
                    kept = _extract_unsat_core(filters, instance, found)
                elif found is not None:
                    needed.add(reason)
    return kept, needed.issuperset(kept)
