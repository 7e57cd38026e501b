"""Decides when, and from where, the schedules of a machine's concurrent clients are searched.

If the test's code names ``concurrently``, each procedure is searched from the initial state before
the random runs. A random run that has had clients is then repeated with single interruptions, for
its other arguments and earlier rules, and in a random order of its clients. It gets the whole
search if its procedure has had none. The model's own steps are left out of such a run, unless the
procedure needs them.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from attrs import evolve
from hypothesis import settings

from wavetank.model.interface import Action
from wavetank.search.timelines.target import has_liveness_claims
from wavetank.search.timelines.timeline import RuleChoice, decode_call, encode_call
from wavetank.stateful.calls.concurrency.client_log import ClientLog
from wavetank.stateful.calls.failure_kinds import InvalidScript
from wavetank.stateful.context.case_failures import CaseFailure, SearchFailure
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.direct_calls import simplest_initializers
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript, RuleInvocation
from wavetank.stateful.options.named_parts import names_clients
from wavetank.stateful.passes.schedule_summary import ArgumentValues, ScheduleCoverage
from wavetank.stateful.passes.statistics import totals_of_run
from wavetank.stateful.searches.repeated_calls import require_repeated_call
from wavetank.stateful.searches.schedule_arguments import calls_with, values_of_arguments
from wavetank.stateful.searches.schedule_search import Schedule, ScheduleSearch

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

BUDGET = 120_000
"""The work for one procedure, in small steps of etcd. A higher ``max_examples`` raises it."""

RANDOM_RUN_SHARE = 0.02
MAX_RANDOM_RUNS = 10
"""The share of that for the repetitions of one random run, and the most runs that get any."""


def failure_in_schedules(test: MachineTest, wanted: settings) -> SearchFailure | None:
    """Search each procedure from the initial state."""
    if not test.definitions.has_procedure or not names_clients(test.machine):
        return None
    machine = test.new_template()
    with suppress(InvalidScript):  # only a random run can begin
        initializers = tuple(simplest_initializers(machine))
        for name, options in test.definitions.rule_options.items():
            if options.is_procedure and (found := _search(machine, wanted, initializers, name, {})):
                failure, call = found
                case = encode_call(failure.run.model, call)
                return SearchFailure.of_run(CaseFailure(machine, failure), case)
    return None


def repeat_schedule(test: MachineTest, case: Any) -> SearchFailure | None:
    """Play one schedule. Its call picks among the arguments that the procedure takes now."""
    machine = test.new_template()
    with suppress(InvalidScript, LookupError):  # the procedure has changed since
        call = decode_call(test.setup().start.model, case)
        arguments = values_of_arguments(test.definitions.rules[call.rule].arguments, {})
        if arguments is None or not test.definitions.rule_options[call.rule].is_procedure:
            return None
        picked = calls_with(call.rule, arguments)[call.picks[0]]
        script = _script(machine, (*simplest_initializers(machine), picked))
        if failure := ScheduleSearch(machine, BUDGET).repeat(Schedule(script, call.inside)):
            return SearchFailure.of_run(CaseFailure(machine, failure), case)
    return None


def _search(
    machine: ModelMachine[Any],
    wanted: settings,
    earlier: Sequence[RuleInvocation],
    rule: str,
    drawn: Mapping[str, object],
) -> tuple[MachineFailure, RuleChoice] | None:
    """Return a failure, and its call with the number of its combination of arguments."""
    execution = machine._wavetank
    arguments = values_of_arguments(execution.definitions.rules[rule].arguments, drawn)
    if arguments is None:
        return None
    calls = calls_with(rule, arguments)
    scale = max(wanted.max_examples / execution.options.default_examples, 1)
    search = ScheduleSearch(machine, scale * BUDGET)
    scripts = [_script(machine, (*earlier, each)) for each in calls]
    failed = search.search(scripts)
    options = execution.definitions.rule_options[rule]
    has_faults = execution.setup.faults or options.lost_replies or options.restart_after is not None
    if failed is None:
        failed = search.search_with_faults(has_faults=bool(has_faults))
    if failed is not None:
        pick = scripts.index(failed.schedule.script)
        return failed.failure, RuleChoice(rule, (pick,), failed.schedule.plan)
    if search.counts.played:
        coverage = ScheduleCoverage(rule, tuple(earlier), arguments, len(calls), search.counts)
        totals_of_run(execution).add_schedules(coverage)
    return None


def _script(machine: ModelMachine[Any], calls: Sequence[Action | RuleInvocation]) -> MachineScript:
    execution = machine._wavetank
    ends = execution.definitions.has_teardown or has_liveness_claims(execution.setup.start.checker)
    return MachineScript(tuple(calls), ends, execution.start, execution.fair_time)


class _RepeatedRuns(dict[str, MachineFailure | None]):
    """The outcome of each repeated random run, by its calls. Hypothesis repeats a failing one."""


def interrupt_clients_of_run(machine: ModelMachine[Any]) -> MachineFailure | None:
    """Repeat the user's calls in a run that has passed, with interruptions. Return a failure."""
    execution = machine._wavetank
    calls: list[RuleInvocation] = []
    for index, span in enumerate(execution.spans):
        if isinstance(span.entry, RuleInvocation):
            calls.append(evolve(span.entry, inside=()))
            if span.log and span.log.clients:
                failure = (
                    _repeat(machine, calls)
                    or _repeat_after_all_steps(machine, index)
                    or _repeat_in_random_order(machine, calls, span.log.clients)
                )
                if failure is not None:
                    return failure
    return None


def _repeat_in_random_order(
    machine: ModelMachine[Any], calls: list[RuleInvocation], clients: ClientLog
) -> MachineFailure | None:
    """Let chance choose who runs next, unless the search has played every order of these calls."""
    covered = totals_of_run(machine._wavetank).schedules.get(calls[-1].rule)
    if covered is None or not any(each.others for each in clients.choices):
        return None
    if covered.has(calls) and not covered.counts.levels[0].left:
        return None
    seed = covered.counts.in_random_runs
    covered.counts.note_random_runs(1)
    search = ScheduleSearch(machine, BUDGET)
    failed = search.try_random_order(_script(machine, calls), clients.choices, seed)
    if failed is None:
        return None
    machine._wavetank_test.state_of(_RepeatedRuns)[repr(calls)] = failed.failure
    return failed.failure


def _repeat_after_all_steps(machine: ModelMachine[Any], index: int) -> MachineFailure | None:
    """Search a call that no schedule has reached, as its precondition may need a fault."""
    execution = machine._wavetank
    totals = totals_of_run(execution)
    *earlier, call = entries = [span.entry for span in execution.spans[: index + 1]]
    assert isinstance(call, RuleInvocation)
    outcomes = machine._wavetank_test.state_of(_RepeatedRuns)
    key = f"all of {entries}"
    if key in outcomes or call.rule in totals.schedules:
        return outcomes.get(key)
    script = _script(machine, entries)
    require_repeated_call(machine, script, "schedules")
    search = ScheduleSearch(machine, BUDGET)
    failed = search.search([script])
    outcomes[key] = None if failed is None else failed.failure
    if failed is None and search.counts.played:
        drawn = {name: ArgumentValues([each], False) for name, each in call.arguments.items()}
        totals.add_schedules(ScheduleCoverage(call.rule, tuple(earlier), drawn, 1, search.counts))
    return outcomes[key]


def _repeat(machine: ModelMachine[Any], calls: list[RuleInvocation]) -> MachineFailure | None:
    *earlier, call = calls
    outcomes = machine._wavetank_test.state_of(_RepeatedRuns)
    covered = totals_of_run(machine._wavetank).schedules.get(call.rule)
    key = repr(calls)
    if outcomes.get(key) is not None:
        return outcomes[key]
    if covered is None or covered.has_model_steps:
        found = _search(machine, settings(), earlier, call.rule, call.arguments)
        outcomes[key] = None if found is None else found[0]
    elif key not in outcomes and len(outcomes) < MAX_RANDOM_RUNS and not covered.has(calls):
        search = ScheduleSearch(machine, RANDOM_RUN_SHARE * BUDGET)
        failed = search.search([_script(machine, calls)], most=1)
        outcomes[key] = None if failed is None else failed.failure
        covered.counts.note_random_runs(search.counts.played)
    return outcomes.get(key)
