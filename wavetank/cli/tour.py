"""``wavetank hunt --tour`` (``make hunt``): every layer clean, then real bugs put back.

It has done what it should when every clean world held and every defect was found; only then is
its exit code 0. A clean world that breaks is a counterexample, 1; a defect that is missed, 3.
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
"""For a clean world at most. It is its number of steps that counts, so that the figures are the
same on every machine that is not very slow."""

TOUR_SECONDS = 105.0
"""Everything together, on a machine that is not busy."""

DEFECT_SECONDS = 40.0
"""For a defect at least, shrinking included, however long the stops before it have taken."""

DEFECTS = ("R2", "R3", "R6", "E5", "B7", "G3")
"""A few of each layer, quick to find and short to read."""

TOUR_TRACES = Path("traces/tour")
"""Where the tour saves: apart from what is kept, and no tests of anybody's pytest."""

EXAMPLE = "examples/port"
"""The shipped example: the manifests of the README's tutorial, found wherever one is."""


@frozen
class Stop:
    """One stop of the tour: what was hunted, what came of it, the traces saved."""

    order: Order
    result: HuntResult
    saved: tuple[Path, ...] = ()

    @property
    def as_it_should_be(self) -> bool:
        """A clean world held, or the defect was found."""
        return bool(self.result.traces) == (self.order.defect is not None)

    def line(self) -> str:
        """One line of the table at the end."""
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
    """The tour so far."""

    seed: int
    folder: Path | None
    began: float = field(factory=time.monotonic)
    stops: list[Stop] = field(factory=list)

    def visit(self, order: Order, seconds: float, steps: int | None = None) -> bool:
        """Hunt, tell, save; False when it was interrupted."""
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
    """Hunt everywhere; print as it goes, then a table and one summary line."""
    tour = _Tour(seed, folder)
    clean = _clean_orders(seed)
    bugs = [Order.of(defect=name, seed=seed) for name in defects]
    say(
        f"Hunting the clean model in {len(clean)} worlds for some thousand steps each, then with "
        f"{len(bugs)} real bugs put back, one at a time."
    )
    stays = True
    for order in clean:
        look = world_named(order.layer.name).look
        stays = stays and tour.visit(order, CLEAN_SECONDS, look)
    for order in bugs:
        stays = stays and tour.visit(order, TOUR_SECONDS)
    say()
    for stop in tour.stops:
        say(stop.line())
    saved = [path for stop in tour.stops for path in stop.saved]
    if saved:
        say(f"\nreplay one:  wavetank replay {shlex.quote(str(saved[-1]))}")
        say(f"look at it:  wavetank show {shlex.quote(str(saved[-1]))}")
    found = sum(bool(stop.result.traces) for stop in tour.stops if stop.order.defect is not None)
    broken = any(stop.result.traces for stop in tour.stops if stop.order.defect is None)
    missed = any(stop.result.is_missed for stop in tour.stops)
    steps = sum(stop.result.steps for stop in tour.stops)
    verdict = "NOT as it should be" if broken or missed else "as it should be"
    if not stays:
        verdict = f"interrupted after {counted(len(tour.stops), 'stop')}"
    seconds = time.monotonic() - tour.began
    say(
        f"tour: {verdict}: {counted(len(clean), 'clean world')}, {found} of {len(bugs)} defects "
        f"found, {counted(steps, 'step')}, {seconds:.0f} s, seed {seed}"
    )
    if broken:
        return 1
    if not stays:
        return 130
    return 3 if missed else 0
