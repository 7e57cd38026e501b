"""Lets many runs of scripts share a checker and the steps that they have in common."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from attrs import define, field

from wavetank.core.runs.step_cache import StepCache
from wavetank.invariants.checker import Checker, CheckerState
from wavetank.model.evolve import evolve

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


@define
class SharedSteps:
    """A ``checker`` for some runs, such as the attempts to shrink a failure, and ``known`` steps.

    ``readings`` has, by the ID of each first state of the checker, that state and its copy without
    coverage targets. Runs share cached steps only if they share that copy.
    """

    checker: Checker[Any]
    known: StepCache = field(factory=StepCache)
    readings: dict[int, tuple[CheckerState, CheckerState]] = field(factory=dict)

    def attach(self, machine: ModelMachine[Any]) -> None:
        """Make a new instance use this checker and these steps."""
        run = machine._wavetank.run
        without_targets = run.readings, evolve(run.readings, unreached=())
        _, readings = self.readings.setdefault(id(run.readings), without_targets)
        run.use_checker(self.checker, readings)
        machine._wavetank.share_steps(self.known)
        self.known.make_room()
