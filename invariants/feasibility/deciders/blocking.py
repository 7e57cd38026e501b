"""Names every resource and rule that keeps pods from being placed.

A minimal set of reasons has one cause, so pods that lack both cpu and memory seem to lack only one
of them. Here each is tried separately.
"""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress

from wavetank.invariants.feasibility.deadline import OutOfTime, TimeLeft, share_of_deadline
from wavetank.invariants.feasibility.deciders.chain import refute_cheaply
from wavetank.invariants.feasibility.deciders.filters import FilterConstraints
from wavetank.invariants.feasibility.deciders.instance import ProblemInstance
from wavetank.invariants.feasibility.messages import ELIGIBILITY_RULES
from wavetank.invariants.feasibility.problem import PlacementProblem


def find_blocking_constraints(
    problem: PlacementProblem, groups: Collection[int], left: TimeLeft
) -> list[tuple[str, ...]]:
    """Return sets of constraints, by name, each of which keeps these groups from being placed.

    A set has several names only if no single one suffices. Rules that merely narrow the eligible
    nodes are not named, so a node that the pods cannot use changes nothing. The result is empty if
    nothing is proved before the deadline.
    """

    def blocks(names: set[str]) -> bool:
        reasons = {reason for reason, name in filters.names.items() if name in names}
        instance = ProblemInstance(filters, groups, reasons, left)
        return refute_cheaply(instance, share_of_deadline(left, 0.5)) is not None

    def blocking_sets(names: set[str], given: set[str]) -> list[tuple[str, ...]]:
        single = [name for name in sorted(names) if blocks(given | {name})]
        if single or not blocks(given | names):
            return [(name,) for name in single]
        for name in sorted(names):
            if blocks(given | (names - {name})):
                names = names - {name}
        return [tuple(sorted(names))]

    with suppress(OutOfTime):
        filters = FilterConstraints(problem, left)
        applicable = ProblemInstance(filters, groups, filters.reasons, left).reasons
        names = {filters.names[reason] for reason in applicable}
        eligibility = names & ELIGIBILITY_RULES
        found = blocking_sets(eligibility, set()) if eligibility else []
        return found + blocking_sets(names - eligibility, set() if found else eligibility)
    return []
