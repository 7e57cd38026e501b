"""Decides a placement problem: a placement, minimal sets of reasons, or undecided.

Rules of this file: one time limit bounds the whole answer, and no placement leaves here that the
checker has not taken pod by pod.
"""

from __future__ import annotations

from collections import Counter

from wavetank.invariants.counted import counted
from wavetank.invariants.feasibility.answers import (
    NO_TIME,
    Answer,
    Feasible,
    Infeasible,
    Step,
    Undecided,
)
from wavetank.invariants.feasibility.check import Placing
from wavetank.invariants.feasibility.deadline import Left, OutOfTime, within
from wavetank.invariants.feasibility.problem import PODS_MAX, Problem
from wavetank.model.frozen_map import FrozenMap

FIRST_FIT_MAX = 400
"""Pods times nodes up to which first fit is tried before any solver is loaded."""


def feasible(
    problem: Problem, timeout_ms: int = 20_000, left: Left | None = None, *, explain: bool = True
) -> Answer:
    """Whether all pods of the problem can be placed at once, and if not why not.

    ``timeout_ms``: for the whole answer; or ``left``, which tells the seconds that are left.
    Without ``explain`` reasons are not made minimal, and no further ones are looked for. Raises
    ``AssertionError`` if a placement of ours does not pass the checker: that is our bug.
    """
    left = left or within(timeout_ms / 1000)
    if not problem.pods:
        return Feasible()
    try:
        is_tiny = problem.pods * len(problem.nodes) <= FIRST_FIT_MAX
        return (first_fit(problem) if is_tiny else None) or _by_the_chain(problem, left, explain)
    except OutOfTime:
        return Undecided(NO_TIME)


def first_fit(problem: Problem) -> Feasible | None:
    """Each pod on the first node that lets it in. That it fails is a proof for one pod only."""
    placing, steps = Placing(problem), []
    assignment: Counter[tuple[int, str]] = Counter()
    for number, group in enumerate(problem.groups):
        for _ in range(group.count):
            name = next((n for n in placing.rooms if placing.objection(group, n) is None), None)
            if name is None:
                return None
            placing.place(group, name)
            steps.append(Step(group, name))
            assignment[number, name] += 1
    return Feasible(FrozenMap(assignment), tuple(steps), "first fit")


def _by_the_chain(problem: Problem, left: Left, explain: bool) -> Answer:
    from wavetank.invariants.feasibility.deciders.chain import place

    found = place(problem, left, explain)
    if isinstance(found, Infeasible):
        return found
    pods = counted(problem.pods, "pod")
    if problem.pods > PODS_MAX:
        return Undecided(f"{pods}: more than {PODS_MAX:,} are not placed one by one")
    placed, by = found
    placing, steps = Placing(problem, left), []
    assignment: dict[tuple[int, str], int] = {}
    waiting = [group.count for group in problem.groups]
    for g, name, count in placed:
        steps.append(Step(problem.groups[g], name, count))
        if wrong := placing.take(steps[-1:], left):
            binds = any(claim.choices for group in problem.groups for claim in group.claims)
            assert binds, f"the checker rejects the placement by {by}: {wrong}"
            return Undecided(f"no way was found to give each claim a volume of its own: {wrong}")
        assignment[g, name] = assignment.get((g, name), 0) + count
        waiting[g] -= count
    if not any(waiting):
        return Feasible(FrozenMap(assignment), tuple(steps), by)
    inside = problem.pods - sum(waiting)
    return Undecided(
        f"{inside:,} of {pods} fit together; for the other {sum(waiting):,} neither a place nor a "
        "reason against one was found within the limit",
        inside,
    )
