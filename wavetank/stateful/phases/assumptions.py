"""Has the engine play a machine's timelines, and adds what they covered to its summary."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from hypothesis import settings
from hypothesis.errors import UnsatisfiedAssumption

from wavetank.engine.search import search
from wavetank.search.timelines.search import SearchStage
from wavetank.stateful.execution.script_replay import new_template_machine
from wavetank.stateful.options.assumptions import runs_like_timelines
from wavetank.stateful.options.closing_servers import describe_failure_if_closed
from wavetank.stateful.phases.context import MachineTest
from wavetank.stateful.phases.timelines import MachineClient, MachineOutcome, has_timelines
from wavetank.stateful.support.pass_warnings import warn_if_test_passes

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

MIN_PAIRS = 50
"""The number of pairs from which the timelines replace a part of the default random runs."""

MAX_PODS_FOR_ALL_RUNS = 20
"""Pods above which there are fewer random runs, in proportion, since they use the whole cluster."""


def search_timelines_of_class(test: MachineTest, wanted: settings) -> None:
    """Search the timelines of the runner's test, and leave the outcome in ``test.timelines``."""
    with suppress(UnsatisfiedAssumption):  # from __init__; a test case will try again
        first = new_template_machine(test.machine)
        if has_timelines(first):
            test.timelines = search_under_all_assumptions(first, wanted)


def search_under_all_assumptions(machine: ModelMachine[Any], wanted: settings) -> MachineOutcome:
    """Play the timelines on instances like ``machine``."""
    client = MachineClient(machine, wanted)
    test, totals = client.test, client.totals
    outcome = search(client, totals)
    if totals.timelines is not None:
        totals.end_timelines(totals.timelines)
    test.random_share = min(MAX_PODS_FOR_ALL_RUNS / max(totals.reducible_pods, 1), 1)
    if totals.fails_if_closed is not None:
        warn_if_test_passes(machine, describe_failure_if_closed(*totals.fails_if_closed))
    if totals.scope is not None and totals.timelines is not None:
        has_pairs = totals.timelines.played[SearchStage.PAIRS] >= MIN_PAIRS
        is_covered = has_pairs and runs_like_timelines(type(machine), test.setup())
        # Timelines try only a few arguments of the user's rules.
        test.has_searched_application = is_covered and not totals.calls
    return outcome
