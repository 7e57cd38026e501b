"""What pytest collects for the tank: saved traces as tests, and hunts that options ask for.

A trace with a defect is two tests: with the defect it must break the invariant that it says, and
without it must hold. A trace of a live anomaly must break on the clean model. Any other trace of
the clean model is a counterexample that nobody has dealt with yet: it fails until it holds.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from wavetank.defects.defect import Anomaly
from wavetank.extensions import load_extensions
from wavetank.hunts.hunt import HuntResult
from wavetank.hunts.order import Order
from wavetank.invariants.counted import counted
from wavetank.report.words import replay_command, summary_line, tell
from wavetank.support.errors import BadInput
from wavetank.support.interrupts import ended_as_interrupted
from wavetank.traces.keep import keep
from wavetank.traces.replay import Replay, defect_of, replay, replay_clean
from wavetank.traces.trace import Trace
from wavetank.traces.trace_file import NeedsExtensions, read_trace


class TraceDrift(pytest.PytestWarning):
    """A trace still shows what it should, but the model's states are not the saved ones."""


class Surprise(Exception):
    """A trace or a hunt did not end as it should; the message is the whole report."""


class TraceFile(pytest.File):
    """One saved trace."""

    def collect(self) -> Iterator[pytest.Item]:
        """Its tests; a file that cannot be read is one test that says why."""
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
            with_it = f"{defect.id}_breaks_{trace.invariant}"
            yield TraceItem.from_parent(self, name=with_it, trace=trace)
            without = f"without_{defect.id}_it_holds"
            yield TraceItem.from_parent(self, name=without, trace=trace, clean=True)


class TraceItem(pytest.Item):
    """One thing that must be true of a trace."""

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
        """Replay and judge."""
        if self.trace is None:
            raise Surprise(str(self.error))
        trace, defect = self.trace, defect_of(self.trace)
        if self.clean:
            outcome = replay_clean(trace)
            if outcome is not None and outcome.outcome != "holds":
                raise Surprise(_told(trace, outcome.why))
            return
        outcome = replay(trace)
        if defect is None:
            if outcome.outcome in ("same", "other"):
                raise Surprise(_told(trace, "the clean model still breaks it"))
        elif outcome.outcome != "same":
            raise Surprise(_changed(self.path, trace, outcome))
        if outcome.drifted is not None:
            self.warn(TraceDrift(_drifted(self.path, outcome.drifted)))

    def repr_failure(self, excinfo: pytest.ExceptionInfo[BaseException], style: Any = None) -> Any:
        """The story, without a Python traceback."""
        if isinstance(excinfo.value, Surprise | BadInput):
            return str(excinfo.value)
        return super().repr_failure(excinfo, style)

    def reportinfo(self) -> tuple[Path, int, str]:
        """The file, and what is tested of it."""
        return self.path, 0, f"{self.path.name}: {self.name.replace('_', ' ')}"


def _told(trace: Trace, why: str) -> str:
    return "\n".join([f"{trace.invariant}: {why}", *tell(trace)])


def _changed(path: Path, trace: Trace, outcome: Replay) -> str:
    """Why a trace no longer breaks what it should, and what to do about it."""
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


def _drifted(path: Path, step: int) -> str:
    return (
        f"{path.name}: the model has changed: from step {step} on the states differ from the "
        f"saved ones; to save them again: wavetank replay {path} --rebase"
    )


class HuntItem(pytest.Item):
    """A hunt that the user asked for with ``--tank-...`` options."""

    def __init__(self, *, order: Order, folder: Path | None, **kwargs: Any) -> None:
        super().__init__(**kwargs)
        self.order, self.folder = order, folder
        self.result: HuntResult | None = None

    def runtest(self) -> None:
        """Hunt; a counterexample fails the test. An interrupt ends the session after it."""
        with ended_as_interrupted():
            result = self.order.carry_out()
        saved = [path for trace in result.traces if (path := kept(self, trace, self.folder))]
        line = summary_line(result, saved)
        self.user_properties.append(("wavetank hunt", line))
        if result.interrupted:
            self.session.shouldstop = line
        if result.traces:
            raise Surprise("\n".join(line for trace in result.traces for line in _headed(trace)))
        if result.interrupted or result.is_missed:
            pytest.skip(line)

    def repr_failure(self, excinfo: pytest.ExceptionInfo[BaseException], style: Any = None) -> Any:
        """The stories, without a Python traceback."""
        if isinstance(excinfo.value, Surprise | BadInput):
            return str(excinfo.value)
        return super().repr_failure(excinfo, style)

    def reportinfo(self) -> tuple[Path, int, str]:
        """No file of its own; what is hunted."""
        return self.config.rootpath / "tank", 0, self.name


def _headed(trace: Trace) -> list[str]:
    return [f"{trace.invariant} breaks in {counted(len(trace.actions), 'step')}:", *tell(trace)]


def kept(item: pytest.Item, trace: Trace, folder: Path | None) -> Path | None:
    """Save a counterexample and have the summary at the end name it; None when nothing is saved.

    Where it cannot be written the summary says so; nothing that was found is lost for it.
    """
    done = keep((trace,), folder)
    if done.complaint:
        item.user_properties.append(("wavetank hunt", done.complaint))
    for path in done.saved:
        shown = path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path
        told = (str(shown), replay_command(trace, path))
        item.user_properties.append(("wavetank trace", told))
        return path
    return None
