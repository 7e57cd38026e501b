"""Totals of the machines' runs, for the summary that the pytest plugin prints."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from attrs import define, field

from wavetank.invariants.invariant import Kind
from wavetank.invariants.plurals import format_count
from wavetank.proofs.refinement import Tally, format_tally, tally_run
from wavetank.runs.run import Run

if TYPE_CHECKING:
    from wavetank.stateful.setup import Setup


@define
class Totals:
    """What the runs of one machine class have done.

    - ``runs``, ``steps``: runs, and their actions without the final calm phase.
    - ``scenarios``: the scenarios that were screened between the runs. Their steps count too.
    - ``invariants``: the number of built-in and own invariants checked.
    - ``targets``, ``reached``: the coverage targets that are possible, and those reached.
    - ``notes``: what was generated for the manifests, or left out of them.
    - ``refinement``: the runs that refinement checks covered, and those they did not.
    """

    machine: str
    model: str
    invariants: int
    targets: frozenset[str]
    notes: tuple[str, ...]
    runs: int = 0
    scenarios: int = 0
    steps: int = 0
    reached: set[str] = field(factory=set)
    refinement: Tally = field(factory=Counter)

    def describe(self) -> list[str]:
        """Return the summary line, and then the notes."""
        scenarios = f"{format_count(self.scenarios, 'scenario')}, " if self.scenarios else ""
        line = (
            f"{self.machine} ({self.model}): {format_count(self.runs, 'run')}, {scenarios}"
            f"{format_count(self.steps, 'step')}, "
            f"{format_count(self.invariants, 'invariant')} checked, "
            f"coverage {len(self.reached)} of {len(self.targets)} targets"
        )
        return [line, *(f"  {note}" for note in (*self.notes, *format_tally(self.refinement)))]


_totals: dict[type[Any], Totals] = {}


def count_run(machine: Any, setup: Setup, run: Run[Any], steps: int | None) -> None:
    """Add a finished run, of which the first ``steps`` actions count (None: all)."""
    totals = _totals_of(machine, setup)
    totals.runs += 1
    totals.steps += (len(run.actions) if steps is None else steps) - len(setup.start.actions)
    _count_coverage(totals, setup.start, run)


def count_scenario(machine: Any, setup: Setup, run: Run[Any]) -> None:
    """Add the run of a screened scenario."""
    totals = _totals_of(machine, setup)
    totals.scenarios += 1
    totals.steps += len(run.actions) - run.inherited
    _count_coverage(totals, Run(run.layer, run.config, run.checker), run)


def _totals_of(machine: Any, setup: Setup) -> Totals:
    if machine not in _totals:
        start = setup.start
        built_in = sum(each.kind is not Kind.SOMETIMES for each in start.checker.invariants)
        invariants = built_in + len(machine.setup_state().invariants)
        _totals[machine] = Totals(
            machine.__name__, start.layer.name, invariants, frozenset(), setup.notes
        )
    return _totals[machine]


def _count_coverage(totals: Totals, start: Run[Any], run: Run[Any]) -> None:
    tally_run(run.readings.ghosts, totals.refinement)
    possible = frozenset(each.name for each in start.readings.unreached)
    totals.targets |= possible
    totals.reached |= possible - {each.name for each in run.readings.unreached}


def take_totals() -> list[Totals]:
    """Return the totals since the last call."""
    totals = list(_totals.values())
    _totals.clear()
    return totals
