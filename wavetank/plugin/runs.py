"""From the run that a failed Hypothesis test carries to a trace that is saved and told."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from wavetank.invariants.counted import counted
from wavetank.invariants.invariant import InvariantViolation
from wavetank.plugin.items import kept
from wavetank.plugin.orders import folder_of
from wavetank.report.words import tell
from wavetank.runs.run import Run
from wavetank.runs.shrink import shrink
from wavetank.support.errors import BadInput
from wavetank.traces.record import trace_of
from wavetank.traces.trace import Trace
from wavetank.worlds import layer_named


def tell_violations(item: pytest.Item, error: BaseException, report: Any) -> None:
    """Save the counterexamples that a failure carries; the report then has their stories."""
    stories = [_kept(item, violation) for violation in _violations_in(error)]
    report.user_properties = list(item.user_properties)
    if stories and item.config.get_verbosity() >= 2:
        report.sections.insert(0, ("counterexample", "\n\n".join(stories)))
    elif stories:
        report.longrepr = "\n\n".join(stories) + "\n(-vv shows the Python traceback)"


def _violations_in(error: BaseException) -> Iterator[InvariantViolation]:
    """The broken invariants that carry what led there, through groups of exceptions."""
    if isinstance(error, BaseExceptionGroup):
        for inner in error.exceptions:
            yield from _violations_in(inner)
    elif isinstance(error, InvariantViolation) and isinstance(error.trace, Trace | Run):
        yield error


def _kept(item: pytest.Item, violation: InvariantViolation) -> str:
    """Save what a violation carries, if it can be replayed, and tell it."""
    trace = violation.trace
    if isinstance(trace, Run):
        trace = shrunk_trace(trace)
    if trace is None:
        return "\n".join(told_run(violation))
    kept(item, trace, folder_of(item.config))
    steps = counted(len(trace.actions), "step")
    return "\n".join([f"{trace.invariant} breaks in {steps}:", *tell(trace)])


def shrunk_trace(run: Run[Any]) -> Trace | None:
    """The run's trace, after a pass that deletes actions.

    None when it cannot be replayed from a file: its layer is the test's own, or the clean model
    does not break (the test had put a defect back, which is gone by now).
    """
    try:
        layer = layer_named(run.layer.name)
    except BadInput:
        return None
    again = Run(layer, run.config, run.checker)
    broken = {finding.invariant.name for finding in run.findings}
    again.follow(run.actions)
    if not again.findings and run.calm is not None:
        again.settle()
    if broken.isdisjoint(finding.invariant.name for finding in again.findings):
        return None
    return trace_of(shrink(again, canonical=True).run, None, "rule machine", None)


def told_run(violation: InvariantViolation) -> list[str]:
    """The actions of a run as a numbered story, then what broke and the evidence."""
    run: Run[Any] = violation.trace
    lines = [f"{violation.name} breaks in {counted(len(run.actions), 'step')}:"]
    lines += [f"  {n:>3}. {action.sentence()}" for n, action in enumerate(run.actions, start=1)]
    lines.append(f"  {violation.name}:")
    return [*lines, *(f"    {sentence}" for sentence in violation.evidence)]
