"""The Hypothesis machine as the driver of a hunt: ``wavetank hunt --driver machine``."""

from __future__ import annotations

from itertools import chain
from typing import Any

from hypothesis import HealthCheck, Phase, Verbosity, seed, settings

from wavetank.core.processes.garbage_collection import reduced_gc_frequency
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.search.hunts.other_drivers import BudgetMeter, ScenarioInterleaver
from wavetank.stateful.any_model import machine_for, run_machine
from wavetank.stateful.hypothesis_api.overhead import skip_wavetank_constant_scan
from wavetank.stateful.passes.statistics import withdraw_totals


class _StopHypothesis(BaseException):
    """Raised to end a Hypothesis test without a failure that Hypothesis would investigate."""


def drive_machine(
    checker: Checker[Any],
    config: Any,
    number: int,
    meter: BudgetMeter,
    turns: ScenarioInterleaver | None,
) -> Run[Any] | None:
    """Run test cases from the seed ``number`` until one fails or the budget ends."""

    def on_run(run: Run[Any]) -> None:
        for each in chain((run,), () if turns is None else turns.after(run)):
            meter.count(each)
            if each.findings or meter.spent():
                raise _StopHypothesis(each)
        skip_wavetank_constant_scan()  # runs import further modules

    machine = machine_for(checker.model, config, checker.invariants, on_run=on_run)
    endless = settings(
        max_examples=10**9,
        stateful_step_count=machine.default_rules,
        deadline=None,
        database=None,
        phases=[Phase.generate],
        verbosity=Verbosity.quiet,
        suppress_health_check=list(HealthCheck),
    )
    skip_wavetank_constant_scan()
    try:
        with reduced_gc_frequency():
            run_machine(seed(number)(machine), endless)
    except _StopHypothesis as over:
        last: Run[Any] = over.args[0]
        return last if last.findings else None
    finally:
        withdraw_totals(machine)  # the hunt has its own summary
    return None
