"""Plays the shipped traces of ``raft`` and ``etcd`` under a machine's invariants."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from itertools import islice
from typing import TYPE_CHECKING, Any

from hypothesis import settings

from wavetank.core.output.brief import detail
from wavetank.engine.turns import Played, Search
from wavetank.model.interface import Action
from wavetank.search.shipped_runs import TRACE_MODELS, shipped_runs
from wavetank.stateful.calls.failure_kinds import InvalidScript
from wavetank.stateful.context.case_failures import CaseFailure, SearchFailure
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.direct_calls import simplest_initializers
from wavetank.stateful.execution.script_replay import new_replay_machine, run_script_on_new_machine
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript
from wavetank.stateful.options.definitions import MachineKind
from wavetank.stateful.options.other_configs import describe_features_off
from wavetank.stateful.passes.statistics import count_timeline
from wavetank.stateful.searches.stated_length import Runs, whole_search

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

SHARE = 4
"""The engine's share for these few runs, each of which has shown a bug."""

_STEPPING_RULES = ("take_steps", "inject_fault")
"""A machine that replaces one of these built-in rules may not allow the steps of a trace."""


def is_consensus_test(test: MachineTest) -> bool:
    """Return whether a test is about ``raft`` or ``etcd``, and is not the driver of a hunt."""
    return test.definitions.kind is MachineKind.MODEL and test.options.model in TRACE_MODELS


def replaced_stepping_rule(test: MachineTest) -> str:
    """Return the name of a built-in rule for steps that the class replaces or drops, or ""."""
    for name in _STEPPING_RULES:
        is_overridden = sum(name in vars(each) for each in test.machine.__mro__) > 1
        if is_overridden or not test.options.built_in_rules:
            return name
    return ""


def shipped_trace_searches(test: MachineTest, _wanted: settings) -> list[Search[SearchFailure]]:
    """Play each shipped trace. The case of a failure is the number of its trace."""
    if not is_consensus_test(test):
        return []
    return [whole_search("shipped traces", _runs(test, test.new_template()), SHARE)]


def _runs(test: MachineTest, machine: ModelMachine[Any]) -> Runs:
    if test.definitions.is_function:  # they have steps of their own in place of its calls
        return
    totals = test.totals
    totals.add_notes(describe_features_off(machine))
    if name := replaced_stepping_rule(test):
        has_built_ins = test.options.built_in_rules
        why = f"the machine replaces {name}" if has_built_ins else "built_in_rules is False"
        totals.add_notes([f"shipped traces: none played, and no walk, because {why}"])
        return
    own = test.definitions
    if any(own.rules[each].arguments for each in own.initializers):
        totals.add_notes(["only the random runs vary the arguments of @initialize"])
    outcomes: Counter[str] = Counter()
    for number, (steps, is_whole) in enumerate(shipped_runs(test.setup().start)):
        try:
            failure, skipped = _play(machine, steps)
        except InvalidScript as error:
            outcomes[f"not played, because {error}"] += 1
            continue
        found = SearchFailure.of_run(CaseFailure(machine, failure), number) if failure else None
        yield Played(found, len(steps))
        if is_whole and not skipped:
            outcomes["played whole"] += 1
        else:
            outcomes["without the steps that are impossible here"] += 1
    counts = (f"{count} {outcome}" for outcome, count in sorted(outcomes.items()))
    totals.add_notes([detail(f"shipped traces: {'; '.join(counts)}")])


def repeat_shipped_trace(test: MachineTest, case: Any) -> SearchFailure | None:
    """Play the shipped trace with this number."""
    if not is_consensus_test(test) or replaced_stepping_rule(test):
        return None
    machine = test.new_template()
    for steps, _ in islice(shipped_runs(test.setup().start), case, case + 1):
        with suppress(InvalidScript):
            if failure := _play(machine, steps)[0]:
                return SearchFailure.of_run(CaseFailure(machine, failure), case)
    return None


def _play(
    machine: ModelMachine[Any], steps: Sequence[Action]
) -> tuple[MachineFailure | None, Sequence[object]]:
    """Return the failure of these steps on a new instance, and the steps that it has skipped."""
    script = MachineScript((*simplest_initializers(machine), *steps), ends=True)
    instance = new_replay_machine(machine, script)
    outcome = run_script_on_new_machine(instance, script)
    count_timeline(instance)
    return outcome
