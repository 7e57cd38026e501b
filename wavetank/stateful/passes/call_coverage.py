"""The record of what the search inside calls has played. The timelines have their own."""

from __future__ import annotations

from attrs import define, field

from wavetank.engine.inside_summary import InsideCoverage
from wavetank.stateful.passes.schedule_summary import ScheduleCoverage


@define
class CallCoverage:
    """The runs with ``injections`` such as faults, and the ``schedules`` of each procedure."""

    injections: InsideCoverage = field(factory=InsideCoverage)
    schedules: dict[str, ScheduleCoverage] = field(factory=dict)

    def add_schedules(self, covered: ScheduleCoverage) -> None:
        """Record that a procedure has had clients. The first of its searches is summed up."""
        self.schedules.setdefault(covered.rule, covered)
