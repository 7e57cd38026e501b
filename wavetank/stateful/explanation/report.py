"""The last phase: turns shrunk failures into the error with which the test fails."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from wavetank.core.defects.bank import defect_named
from wavetank.core.traces.trace import UNREPEATABLE_TITLE
from wavetank.stateful.context.case_failures import CaseFailure
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.explanation.model_check import add_model_violation
from wavetank.stateful.explanation.shrinking import is_plain_run
from wavetank.stateful.options.late_options import describe_late_options, describe_unread_options
from wavetank.stateful.traces.machine_traces import add_section, attach_trace

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def attach_counterexample(machine: ModelMachine[Any], failure: MachineFailure) -> None:
    """Give the failure's error its steps and its trace, unless it is a plain run of a model."""
    if not is_plain_run(failure):
        options = machine._wavetank.options
        attach_trace(failure, None if options.defect is None else defect_named(options.defect).id)
        add_model_violation(machine._wavetank.setup, failure)
        unread = describe_unread_options(type(machine), machine._wavetank_test.options)
        add_section(failure.error, "Ignored options", (*describe_late_options(machine), *unread))
        differences = machine._wavetank_test.cluster.determinism.differences
        add_section(failure.error, UNREPEATABLE_TITLE, differences.values())


def error_to_report(error: BaseException, failures: Sequence[CaseFailure]) -> BaseException:
    """Return the error that Hypothesis has raised, with each failure replaced by its shrunk one."""
    for each in failures:
        if each.found.error is error:
            for note in each.hypothesis_notes:
                each.shrunk.error.add_note(note)
            return each.shrunk.error.with_traceback(each.shrunk.traceback)
    if not failures or not isinstance(error, BaseExceptionGroup):
        return error
    group = error.derive([error_to_report(member, failures) for member in error.exceptions])
    for note in getattr(error, "__notes__", ()):
        group.add_note(note)
    return group.with_traceback(error.__traceback__)
