"""The phases that took a machine and its settings, and take a client of the engine now."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from operator import attrgetter
from typing import Any

from hypothesis import settings

from wavetank.engine import lineage, reduction, thresholds, timelines
from wavetank.engine.slices import Reduction
from wavetank.search.assumptions.assumptions import LUCKIEST
from wavetank.stateful.options.machine_setup import MachineSetup
from wavetank.stateful.phases.context import MachineTest
from wavetank.stateful.phases.timelines import MachineClient

REPLACEMENTS = {"": "wavetank.engine.search:search"}

MIN_PAIRS = 50
"""The former number of pairs from which timelines replaced random runs. Nothing reads it."""

setup_under = MachineSetup.under


def setup_with_config(setup: MachineSetup, config: Any, checker: Any = None) -> MachineSetup:
    return setup.with_config(config, checker)


def _on_machine(function: Callable[..., Any]) -> Callable[..., Any]:
    def call(machine: Any, *args: Any, wanted: settings | None = None, **kwargs: Any) -> Any:
        given = next((each for each in args if isinstance(each, settings)), wanted or settings())
        others = (each for each in args if each is not given)
        return function(MachineClient(machine, given), *others, **kwargs)

    return call


with_fewest_assumptions = _on_machine(thresholds.with_fewest_assumptions)
failure_thresholds = _on_machine(thresholds.failure_thresholds)
failing_timeline_under = _on_machine(thresholds.failing_timeline_under)
first_failure = _on_machine(timelines.first_failure)
new_timeline_search = _on_machine(timelines.new_timeline_search)
play_search = _on_machine(timelines.play_search)


def search_timelines(machine: Any, wanted: settings) -> Any:
    client = MachineClient(machine, wanted)
    search = timelines.new_timeline_search(client, LUCKIEST)
    if (outcome := timelines.play_search(client, search)).failing_timeline is None:
        client.totals.end_timelines(search.coverage())
    return outcome


def search_deeper(machine: Any, wanted: settings) -> Any:
    client = MachineClient(machine, wanted)
    return lineage.search_deeper(client, client.totals)


def search_reduced(machine: Any, wanted: settings, search: Callable[[Any, settings], Any]) -> Any:
    client = MachineClient(machine, wanted)
    return reduction.search_reduced(client, client.totals, lambda *_: search(machine, wanted))


def reduced(test: MachineTest, reduction: Reduction) -> AbstractContextManager[None]:
    return test.setups.reduced(reduction)


reduced_setups = property(attrgetter("setups.slices"))
