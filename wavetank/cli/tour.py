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

from wavetank.cli.shared import complain
from wavetank.cli.terminal import progress, say
from wavetank.hunts.budget import Budget
from wavetank.hunts.hunt import HuntResult
from wavetank.hunts.order import Order
from wavetank.invariants.counted import counted
from wavetank.report.words import summary_line, tell
from wavetank.support.bundled_files import shipped
from wavetank.traces.keep import keep
from wavetank.worlds import world_named, world_names

CLEAN_SECONDS = 20.0
"""Time limit for an unmodified model. The step limit normally applies first, so the figures are the
same on all but very slow machines.
"""

TOUR_SECONDS = 105.0
"""Time limit for the whole tour, on an idle machine."""

DEFECT_SECONDS = 40.0
"""Minimum time for each defect, including shrinking, however long earlier hunts took."""

DEFECTS = ("R2", "R3", "R6", "E5", "B7", "G3")
"""A few defects per model that are quick to find and have short traces."""

TOUR_TRACES = Path("traces/tour")
"""Directory for the tour's traces. It is separate from saved traces, so pytest ignores it."""

EXAMPLE = "examples/port"
"""The bundled manifests from the README's tutorial. The path resolves from any directory."""


@frozen
class Stop:
    """One hunt of the tour: the request, its result and the saved traces."""

    order: Order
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
            steps = counted(self.result.steps, "step")
            if self.result.interrupted:
                return f"  --  {self.order.name:<18} interrupted after {steps}"
            return f"  {mark} {self.order.name:<18} {what} {steps}"
        return (
            f"  {mark} {self.order.name:<18} {traces[0].invariant}: found after "
            f"{counted(after[0], 'step')}, {after[1]:.1f} s; shrunk to {len(traces[0].actions)}"
        )


@define
class _Tour:
    """The state of a running tour."""

    seed: int
    folder: Path | None
    began: float = field(factory=time.monotonic)
    stops: list[Stop] = field(factory=list)

    def visit(self, order: Order, seconds: float, steps: int | None = None) -> bool:
        """Run one hunt, print it and save its traces. Return False if it was interrupted."""
        left = min(seconds, max(DEFECT_SECONDS, TOUR_SECONDS - (time.monotonic() - self.began)))
        with progress(order.name) as on_progress:
            result = evolve(order, budget=Budget(left, steps)).carry_out(1, on_progress)
        kept = keep(result.traces, self.folder)
        saved = kept.saved
        self.stops.append(Stop(order, result, saved))
        if order.defect is not None:
            say()
            say(f"{order.defect.id} put back: {order.defect.title}", style="bold")
        for trace in result.traces:
            for line in tell(trace):
                say(line)
        for path in saved:
            say(f"  saved: {path}")
        say(summary_line(result, saved))
        complain(kept)
        return not result.interrupted


def _clean_orders(seed: int) -> list[Order]:
    worlds = [*world_names(), *([EXAMPLE] if shipped(Path(EXAMPLE)).is_dir() else [])]
    return [Order.of(world=world, seed=seed) for world in worlds]


def run_tour(seed: int, folder: Path | None, defects: Sequence[str] = DEFECTS) -> int:
    """Run all hunts, printing each result, then print a table and a summary line."""
    tour = _Tour(seed, folder)
    clean = _clean_orders(seed)
    bugs = [Order.of(defect=name, seed=seed) for name in defects]
    say(
        f"Hunting the clean model in {len(clean)} worlds for some thousand steps each, then with "
        f"{len(bugs)} real bugs put back, one at a time."
    )
    is_running = True
    for order in clean:
        step_limit = world_named(order.layer.name).look
        is_running = is_running and tour.visit(order, CLEAN_SECONDS, step_limit)
    for order in bugs:
        is_running = is_running and tour.visit(order, TOUR_SECONDS)
    say()
    for stop in tour.stops:
        say(stop.line())
    saved = [path for stop in tour.stops for path in stop.saved]
    if saved:
        say(f"\nreplay one:  wavetank replay {shlex.quote(str(saved[-1]))}")
        say(f"look at it:  wavetank show {shlex.quote(str(saved[-1]))}")
    found = sum(bool(stop.result.traces) for stop in tour.stops if stop.order.defect is not None)
    is_violated = any(stop.result.traces for stop in tour.stops if stop.order.defect is None)
    missed = any(stop.result.is_missed for stop in tour.stops)
    steps = sum(stop.result.steps for stop in tour.stops)
    verdict = "NOT as it should be" if is_violated or missed else "as it should be"
    if not is_running:
        verdict = f"interrupted after {counted(len(tour.stops), 'stop')}"
    seconds = time.monotonic() - tour.began
    say(
        f"tour: {verdict}: {counted(len(clean), 'clean world')}, {found} of {len(bugs)} defects "
        f"found, {counted(steps, 'step')}, {seconds:.0f} s, seed {seed}"
    )
    if is_violated:
        return 1
    if not is_running:
        return 130
    return 3 if missed else 0
