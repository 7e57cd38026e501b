"""Prints a counterexample and what to do next, in the same way for every command."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from typing import TYPE_CHECKING, Any

from wavetank.cli.terminal import print_line, print_lines
from wavetank.core.traces.trace import Trace
from wavetank.invariants.plurals import format_count
from wavetank.report.terminal import counterexample_to_json, format_counterexample, replay_command

if TYPE_CHECKING:
    from wavetank.search.hunts.impact_search import DeviationImpact


def print_counterexample(
    trace: Trace, path: Path | None, notes: Iterable[str] = (), *, with_loop: bool = False
) -> None:
    """Print a heading, ``notes``, the steps and, if the trace was saved, how to replay it."""
    steps = format_count(len(trace.actions), "step")
    print_line(f"Counterexample for {trace.invariant} in {steps}:", style="bold")
    print_lines(notes, prefix="  ")
    _print_steps(trace, path, with_loop=with_loop)


def print_impact_search(harm: DeviationImpact) -> None:
    """Print what the search from a failed reference check found."""
    print_line(harm.headline(), style="bold")
    if harm.trace is not None:
        _print_steps(harm.trace, harm.path, shared_steps=harm.shared_steps)


def impact_search_to_json(harm: DeviationImpact) -> dict[str, Any]:
    """Return what the search from a failed reference check found, as JSON data."""
    return {
        "counterexample": harm.trace and counterexample_to_json(harm.trace),
        "saved": harm.path and str(harm.path),
        "small_steps": harm.small_steps,
        "undecided": list(harm.undecided),
        "stopped_by": harm.stopped_by or None,
    }


def _print_steps(
    trace: Trace, path: Path | None, *, with_loop: bool = False, shared_steps: int = 0
) -> None:
    print_lines(format_counterexample(trace, with_loop=with_loop, shared_steps=shared_steps))
    if path is not None:
        print_saved(trace, path)


def print_saved(trace: Trace, path: Path) -> None:
    """Print where a trace is saved, and how to replay it."""
    print_line(f"  saved: {path}")
    print_line(f"  replay it: {replay_command(trace, path)}")
