"""Gives a test without a fixed cluster one source of generated clusters for all its runs."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

from attrs import evolve

from wavetank.stateful.execution.script_replay import rerun_script
from wavetank.stateful.execution.scripts import MachineScript
from wavetank.stateful.options.machine_setup import without_builtin_invariants
from wavetank.stateful.passes.statistics import count_scenario

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine
    from wavetank.stateful.options.generated_clusters import RunStart, RunStartGenerator


def start_generator(machine: ModelMachine[Any]) -> RunStartGenerator:
    """Return the source of the generated clusters of an instance's test."""
    return machine._wavetank_test.state_of(_new_generator, machine)


def _new_generator(machine: ModelMachine[Any]) -> RunStartGenerator:
    from wavetank.stateful.options.generated_clusters import RunStartGenerator  # slow to import

    test = machine._wavetank_test
    setup = test.setup()
    assert setup.generates is not None
    return RunStartGenerator(
        setup,
        setup.generates,
        test.options.clusters,
        partial(count_scenario, test, setup),
        partial(_fails_own_checks, machine) if test.definitions.invariants else None,
        test.options.hunt_steps,
    )


def _fails_own_checks(machine: ModelMachine[Any], start: RunStart) -> bool:
    test = machine._wavetank_test
    start = evolve(start, setup=without_builtin_invariants(start.setup))
    fair_time = test.definitions.wants_fair_time(test.options)
    script = MachineScript(start.opening, start=start, fair_time=fair_time)
    return rerun_script(machine, script) is not None
