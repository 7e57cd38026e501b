"""pytest items: saved traces collected as tests, and hunts requested by options.

A trace with a defect becomes two tests: it must violate its recorded invariant with the defect
injected, and pass without it. A trace of a known anomaly must violate its invariant on the
unmodified model. Any other trace of the unmodified model is an open counterexample, and fails until
the invariant holds.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from wavetank.defects.defect import Anomaly
from wavetank.extensions import load_extensions
from wavetank.hunts.hunt import HuntResult
from wavetank.hunts.request import HuntRequest
from wavetank.invariants.plurals import format_count
from wavetank.report.hunt_summary import format_hunt_summary
from wavetank.report.terminal import format_counterexample, replay_command
from wavetank.support.errors import BadInput
from wavetank.support.interrupts import sigterm_as_interrupt
from wavetank.traces.replay import ReplayResult, defect_of, replay, replay_clean
from wavetank.traces.saving import save_traces
from wavetank.traces.trace import Trace
from wavetank.traces.trace_file import NeedsExtensions, read_trace


class TraceDrift(pytest.PytestWarning):
    """Warning that a trace still has the expected result, but its states differ from the saved
    ones.
    """


class UnexpectedResult(Exception):
    """An unexpected result of a trace or a hunt. The message is the full report."""


class TraceFile(pytest.File):
    """Collector for one saved trace."""

    def collect(self) -> Iterator[pytest.Item]:
        """Yield the trace's tests. An unreadable file yields one test that reports the error."""
        try:
            load_extensions()
            trace = read_trace(self.path)
            defect = defect_of(trace)
        except NeedsExtensions as error:
            item = TraceItem.from_parent(self, name="is_readable", error=error)
            item.add_marker(pytest.mark.skip(reason=str(error)))
            yield item
            return
        except BadInput as error:
            yield TraceItem.from_parent(self, name="is_readable", error=error)
            return
        if defect is None:
            yield TraceItem.from_parent(self, name=f"{trace.invariant}_holds_now", trace=trace)
        elif isinstance(defect, Anomaly):
            name = f"{trace.invariant}_breaks_as_in_reality"
            yield TraceItem.from_parent(self, name=name, trace=trace)
        else:
            defect_name = f"{defect.id}_breaks_{trace.invariant}"
            yield TraceItem.from_parent(self, name=defect_name, trace=trace)
            clean_name = f"without_{defect.id}_it_holds"
            yield TraceItem.from_parent(self, name=clean_name, trace=trace, clean=True)


class TraceItem(pytest.Item):
    """A test that replays a trace, with or without its defect."""

    def __init__(
        self,
        *,
        trace: Trace | None = None,
        clean: bool = False,
        error: BadInput | None = None,
        **kwargs: Any,
    ) -> None:
        super().__init__(**kwargs)
        self.trace, self.clean, self.error = trace, clean, error

    def runtest(self) -> None:
        """Replay the trace and check the result."""
        if self.trace is None:
            raise UnexpectedResult(str(self.error))
        trace, defect = self.trace, defect_of(self.trace)
        if self.clean:
            outcome = replay_clean(trace)
            if outcome is not None and outcome.outcome != "holds":
                raise UnexpectedResult(_format_failure(trace, outcome.why))
            return
        outcome = replay(trace)
        if defect is None:
            if outcome.outcome in ("same", "other"):
                raise UnexpectedResult(_format_failure(trace, "the clean model still breaks it"))
        elif outcome.outcome != "same":
            raise UnexpectedResult(_format_stale_trace(self.path, trace, outcome))
        if outcome.drifted is not None:
            self.warn(TraceDrift(_format_drift_warning(self.path, outcome.drifted)))

    def repr_failure(self, excinfo: pytest.ExceptionInfo[BaseException], style: Any = None) -> Any:
        """Return the counterexample steps without a Python traceback."""
        if isinstance(excinfo.value, UnexpectedResult | BadInput):
            return str(excinfo.value)
        return super().repr_failure(excinfo, style)

    def reportinfo(self) -> tuple[Path, int, str]:
        """Return the trace file and a description of the test."""
        return self.path, 0, f"{self.path.name}: {self.name.replace('_', ' ')}"


def _format_failure(trace: Trace, why: str) -> str:
    return "\n".join([f"{trace.invariant}: {why}", *format_counterexample(trace)])


def _format_stale_trace(path: Path, trace: Trace, outcome: ReplayResult) -> str:
    """Explain why a trace no longer violates its invariant, and how to update it."""
    with_it = f" with {trace.defect}" if trace.defect else ""
    lines = [f"{path.name}: {trace.invariant} should break{with_it}, and does not"]
    if outcome.outcome == "not_enabled":
        lines.append(f"  step {outcome.step} is not possible any more: {outcome.why}")
    else:
        lines.append(f"  after step {outcome.step}: {outcome.why}")
    if outcome.drifted is not None:
        lines.append(f"  the states differ from the saved ones from step {outcome.drifted} on")
    lines.append(f"  an equivalent trace may be found by: wavetank replay {path} --rebase")
    return "\n".join(lines)


def _format_drift_warning(path: Path, step: int) -> str:
    return (
        f"{path.name}: the model has changed: from step {step} on the states differ from the "
        f"saved ones; to save them again: wavetank replay {path} --rebase"
    )


class HuntItem(pytest.Item):
    """A hunt requested with the ``--tank-...`` options."""

    def __init__(self, *, order: HuntRequest, folder: Path | None, **kwargs: Any) -> None:
        super().__init__(**kwargs)
        self.order, self.folder = order, folder
        self.result: HuntResult | None = None

    def runtest(self) -> None:
        """Run the hunt and fail on a counterexample. An interrupt ends the pytest session."""
        with sigterm_as_interrupt():
            result = self.order.carry_out()
        saved = [
            path
            for trace in result.traces
            if (path := save_counterexample(self, trace, self.folder))
        ]
        line = format_hunt_summary(result, saved)
        self.user_properties.append(("wavetank hunt", line))
        if result.interrupted:
            self.session.shouldstop = line
        if result.traces:
            raise UnexpectedResult(
                "\n".join(line for trace in result.traces for line in _format_counterexample(trace))
            )
        if result.interrupted or result.is_missed:
            pytest.skip(line)

    def repr_failure(self, excinfo: pytest.ExceptionInfo[BaseException], style: Any = None) -> Any:
        """Return the counterexamples without a Python traceback."""
        if isinstance(excinfo.value, UnexpectedResult | BadInput):
            return str(excinfo.value)
        return super().repr_failure(excinfo, style)

    def reportinfo(self) -> tuple[Path, int, str]:
        """Return a placeholder path, since a hunt has no file, and the hunt's name."""
        return self.config.rootpath / "tank", 0, self.name


def _format_counterexample(trace: Trace) -> list[str]:
    return [
        f"{trace.invariant} breaks in {format_count(len(trace.actions), 'step')}:",
        *format_counterexample(trace),
    ]


def save_counterexample(item: pytest.Item, trace: Trace, folder: Path | None) -> Path | None:
    """Save a counterexample, list it in the terminal summary, and return its path or None.

    If the file cannot be written, the summary says so and the counterexample is still reported.
    """
    result = save_traces((trace,), folder)
    if result.complaint:
        item.user_properties.append(("wavetank hunt", result.complaint))
    for path in result.saved:
        shown = path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path
        entry = (str(shown), replay_command(trace, path))
        item.user_properties.append(("wavetank trace", entry))
        return path
    return None
