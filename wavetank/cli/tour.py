"""``wavetank hunt --tour`` (``make hunt``): hunts every model, then injected real bugs.

The exit code is 0 only if every unmodified model passed and every defect was found. It is 1 for a
violation in an unmodified model, and 3 for a missed defect.
"""

from __future__ import annotations

import shlex
import time
from collections.abc import Sequence
from pathlib import Path

from attrs import define, evolve, field, frozen

from wavetank.cli.options import warn_if_unsaved
from wavetank.cli.terminal import print_line, progress
from wavetank.hunts.budget import Budget
from wavetank.hunts.hunt import HuntResult
from wavetank.hunts.request import HuntRequest
from wavetank.invariants.plurals import format_count
from wavetank.report.hunt_summary import format_hunt_summary
from wavetank.report.terminal import format_counterexample
from wavetank.support.bundled_files import resolve_bundled
from wavetank.traces.saving import save_traces
from wavetank.worlds import world_named, world_names

CLEAN_SECONDS = 20.0
"""Time limit for an unmodified model. The step limit normally applies first, so the figures are the
same on all but very slow machines.
"""

TOUR_SECONDS = 105.0
"""Time limit for the whole tour, on an idle machine."""

DEFECT_SECONDS = 40.0
"""Minimum time for each defect, including shrinking, however long earlier hunts took."""

TOUR_DEFECTS = ("R2", "R3", "R6", "E5", "B7", "G3")
"""A few defects per model that are quick to find and have short traces."""

TOUR_TRACES = Path("traces/tour")
"""Directory for the tour's traces. It is separate from saved traces, so pytest ignores it."""

EXAMPLE = "examples/port"
"""The bundled manifests from the README's tutorial. The path resolves from any directory."""


@frozen
class TourHunt:
    """One hunt of the tour: the request, its result and the saved traces."""

    order: HuntRequest
    result: HuntResult
    saved: tuple[Path, ...] = ()

    @property
    def as_it_should_be(self) -> bool:
        """Whether the unmodified model passed, or the injected defect was found."""
        return bool(self.result.traces) == (self.order.defect is not None)

    def line(self) -> str:
        """Return this hunt's line in the final table."""
        traces, after = self.result.traces, self.result.found_after
        mark = "ok " if self.as_it_should_be else "NOT"
        if not traces or after is None:
            what = "not found in" if self.result.is_missed else "held for"
            steps = format_count(self.result.steps, "step")
            if self.result.interrupted:
                return f"  --  {self.order.name:<18} interrupted after {steps}"
            return f"  {mark} {self.order.name:<18} {what} {steps}"
        return (
            f"  {mark} {self.order.name:<18} {traces[0].invariant}: found after "
            f"{format_count(after[0], 'step')}, {after[1]:.1f} s; "
            f"shrunk to {len(traces[0].actions)}"
        )


@define
class _Tour:
    """The state of a running tour."""

    seed: int
    folder: Path | None
    began: float = field(factory=time.monotonic)
    stops: list[TourHunt] = field(factory=list)

    def visit(self, order: HuntRequest, seconds: float, steps: int | None = None) -> bool:
        """Run one hunt, print it and save its traces. Return False if it was interrupted."""
        left = min(seconds, max(DEFECT_SECONDS, TOUR_SECONDS - (time.monotonic() - self.began)))
        with progress(order.name) as on_progress:
            result = evolve(order, budget=Budget(left, steps)).carry_out(1, on_progress)
        kept = save_traces(result.traces, self.folder)
        saved = kept.saved
        self.stops.append(TourHunt(order, result, saved))
        if order.defect is not None:
            print_line()
            print_line(f"{order.defect.id} put back: {order.defect.title}", style="bold")
        for trace in result.traces:
            for line in format_counterexample(trace):
                print_line(line)
        for path in saved:
            print_line(f"  saved: {path}")
        print_line(format_hunt_summary(result, saved))
        warn_if_unsaved(kept)
        return not result.interrupted


def _baseline_hunts(seed: int) -> list[HuntRequest]:
    worlds = [*world_names(), *([EXAMPLE] if resolve_bundled(Path(EXAMPLE)).is_dir() else [])]
    return [HuntRequest.of(world=world, seed=seed) for world in worlds]


def run_tour(seed: int, folder: Path | None, defects: Sequence[str] = TOUR_DEFECTS) -> int:
    """Run all hunts, printing each result, then print a table and a summary line."""
    tour = _Tour(seed, folder)
    clean = _baseline_hunts(seed)
    bugs = [HuntRequest.of(defect=name, seed=seed) for name in defects]
    print_line(
        f"Hunting the clean model in {len(clean)} worlds for some thousand steps each, then with "
        f"{len(bugs)} real bugs put back, one at a time."
    )
    is_running = True
    for order in clean:
        step_limit = world_named(order.layer.name).look
        is_running = is_running and tour.visit(order, CLEAN_SECONDS, step_limit)
    for order in bugs:
        is_running = is_running and tour.visit(order, TOUR_SECONDS)
    print_line()
    for stop in tour.stops:
        print_line(stop.line())
    saved = [path for stop in tour.stops for path in stop.saved]
    if saved:
        print_line(f"\nreplay one:  wavetank replay {shlex.quote(str(saved[-1]))}")
        print_line(f"look at it:  wavetank show {shlex.quote(str(saved[-1]))}")
    found = sum(bool(stop.result.traces) for stop in tour.stops if stop.order.defect is not None)
    is_violated = any(stop.result.traces for stop in tour.stops if stop.order.defect is None)
    missed = any(stop.result.is_missed for stop in tour.stops)
    steps = sum(stop.result.steps for stop in tour.stops)
    verdict = "NOT as it should be" if is_violated or missed else "as it should be"
    if not is_running:
        verdict = f"interrupted after {format_count(len(tour.stops), 'stop')}"
    seconds = time.monotonic() - tour.began
    print_line(
        f"tour: {verdict}: {format_count(len(clean), 'clean world')}, "
        f"{found} of {len(bugs)} defects "
        f"found, {format_count(steps, 'step')}, {seconds:.0f} s, seed {seed}"
    )
    if is_violated:
        return 1
    if not is_running:
        return 130
    return 3 if missed else 0
