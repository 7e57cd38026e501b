"""Calls one of the user's rules as a single entry of a run's script."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from wavetank.stateful.calls.rule_run import RuleRun
from wavetank.stateful.calls.user_clock import clock_of
from wavetank.stateful.execution.scripts import RuleInvocation
from wavetank.stateful.options.late_options import watching_assigned_options

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def call_rule(
    machine: ModelMachine[Any], call: RuleInvocation, rule: Callable[..., Any], arguments: Any
) -> Any:
    """Return the result of a rule. An initializer and an ``@atomic`` rule get no injections."""
    execution = machine._wavetank
    test = machine._wavetank_test
    start = execution.step_count
    options = execution.definitions.rule_options.get(call.rule)
    log = None
    execution.begin_rule(call.rule)
    try:
        with watching_assigned_options(type(machine), call.rule):
            if options is None or options.is_atomic:
                with clock_of(execution):
                    return rule(machine, **arguments)
            new_run = machine._wavetank_new_procedure_run if options.is_procedure else RuleRun
            rule_run = new_run(execution, rule, options, call.inside)
            log = rule_run.log
            return rule_run.run(partial(rule, machine), arguments)
    finally:
        execution.end_rule(call, start, log)
        if log is not None and rule_run.is_procedure:
            test.cluster.determinism.compare(execution, call.rule, log)
            test.random_runs.note_library_work(log.library_work)
