"""Prints a counterexample and what to do next, in the same way for every command."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from wavetank.cli.terminal import print_line
from wavetank.invariants.plurals import format_count
from wavetank.report.terminal import format_counterexample, replay_command
from wavetank.traces.trace import Trace


def print_counterexample(
    trace: Trace, path: Path | None, notes: Iterable[str] = (), *, with_loop: bool = False
) -> None:
    """Print a heading, ``notes``, the steps and, if the trace was saved, how to replay it."""
    steps = format_count(len(trace.actions), "step")
    print_line(f"Counterexample for {trace.invariant} in {steps}:", style="bold")
    for note in notes:
        print_line(f"  {note}")
    for line in format_counterexample(trace, with_loop=with_loop):
        print_line(line)
    if path is not None:
        print_line(f"  saved: {path}")
        print_line(f"  replay it: {replay_command(trace, path)}")
