"""A search as a row of short shifts, between which it is told, limited, shared out and saved.

Breadth first, nobody begins with a depth before all are done with the one before it: so the first
place where something breaks is a nearest one, with any number of workers.
"""

from __future__ import annotations

import gc
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from mmap import mmap
from pathlib import Path
from time import monotonic

from attrs import asdict, evolve, field, frozen

from wavetank.explore.search.checkpoint import Checkpoint
from wavetank.explore.search.crew import Crew, WorkerLost
from wavetank.explore.search.trail import Trail, Waiting
from wavetank.explore.search.visited import Fingerprints, Remembered, scratch_file
from wavetank.explore.search.worker import Report, Shift, Worker
from wavetank.explore.space import Broken, Space
from wavetank.model.world import Action
from wavetank.runs.failure import watched
from wavetank.support.interrupts import interrupts_noted

SHIFT_SECONDS = 0.5
SAVE_SECONDS = 10.0


@frozen
class Limits:
    """Where a search stops though there is more: at so many steps from the start, places, seconds.

    None: no such limit. Places and seconds count from where it was resumed.
    """

    depth: int | None = None
    places: int | None = None
    seconds: float | None = None


@frozen
class Means:
    """How a search goes about it.

    ``depth_first``: else breadth first. ``workers``: processes. ``spill``: a folder for all that is
    kept of the places seen, None for memory. ``checkpoint``: a folder to resume it from.
    """

    depth_first: bool = False
    workers: int = 1
    spill: Path | None = None
    checkpoint: Path | None = None


@frozen
class Searched:
    """How far a search came.

    ``distinct`` places were found by ``generated`` steps, in ``seconds``. Breadth first, all that
    are at most ``depth`` steps from the start are among them; depth first, it is the longest way.
    ``waiting``: places of which it was not looked what follows. ``way``: the actions to what is
    broken, None when nothing was. ``stopped``: what ended it early: ``depth``, ``places``,
    ``seconds``, ``interrupted``, ``worker`` (one was lost) or "". ``taken``, ``remarks``,
    ``checks``: as a space has them. ``resumed``: places that a checkpoint had.
    """

    distinct: int = 0
    generated: int = 0
    depth: int = 0
    waiting: int = 0
    seconds: float = 0.0
    way: tuple[Action, ...] | None = None
    stopped: str = ""
    taken: list[str] = field(factory=list)
    remarks: list[str] = field(factory=list)
    checks: dict[str, int] = field(factory=dict)
    resumed: int = 0

    @property
    def is_complete(self) -> bool:
        """Whether there are no more places than these."""
        return self.way is None and not self.stopped


Progress = Callable[[Searched], None]
NO_LIMITS, ALONE = Limits(), Means()


def search(
    space: Space,
    limits: Limits = NO_LIMITS,
    on_progress: Progress = lambda searched: None,
    means: Means = ALONE,
    *,
    exact: bool = False,
    checkpoint: Checkpoint | None = None,
) -> Searched:
    """Search until there is nothing new, something breaks, or a limit is reached.

    An interrupt ends it like a limit; a second one at once, with the checkpoint of before.
    ``exact``: places are known again by all of them; that, and a limit of the depth when depth
    first, take one worker and no checkpoint. Raises ``DoesNotApply`` as the space does.
    """
    with ExitStack() as stack:
        stack.enter_context(watched())
        try:
            space.ask([space.first()])
        except Broken as broken:
            return Searched(1, way=space.in_full(broken.actions))
        stack.callback(gc.set_threshold, *gc.get_threshold())
        gc.set_threshold(200_000, 50, 1000)  # tables only grow: to look through them is in vain
        going = _Search(space, limits, means, exact, checkpoint, stack)
        try:
            return going.to_its_end(on_progress)
        except KeyboardInterrupt:
            return evolve(going.now, stopped="interrupted")
        except WorkerLost:
            return evolve(going.now, stopped="worker")


class _Search:
    def __init__(
        self,
        space: Space,
        limits: Limits,
        means: Means,
        exact: bool,
        checkpoint: Checkpoint | None,
        stack: ExitStack,
    ) -> None:
        self.space, self.limits, self.means, self.checkpoint = space, limits, means, checkpoint
        self.began, self.room = monotonic(), 16 * space.batch
        self.all = range(means.workers)
        if checkpoint is None:
            files = (scratch_file(means.spill) for _ in self.all)
        else:
            files = (checkpoint.open(each) for each in range(checkpoint.files(means.workers)))
        self.trail = Trail([stack.enter_context(file) for file in files])
        again = means.depth_first and limits.depth is not None
        self.visited: Fingerprints | Remembered = Remembered(exact=exact, again=again)
        if not exact and not again:
            table = stack.enter_context(scratch_file(means.spill))
            self.visited = Fingerprints(table, is_shared=means.workers > 1)
        self.now = self.before = Searched(**checkpoint.saved) if checkpoint else Searched()
        self.bell = bell = stack.enter_context(mmap(-1, 1))
        self.crew = Crew([Worker(each, space, self.visited, self.trail, bell) for each in self.all])
        stack.callback(self.crew.close)
        self.reports: list[Report] = []

    def to_its_end(self, on_progress: Progress) -> Searched:
        self._shift(self._shares_at_first(), places=0)
        saved = monotonic()
        with interrupts_noted() as interrupts:
            while self.now.waiting and not (why := self._why_over(bool(interrupts))):
                self._shift(*self._plan())
                for report in self.reports:
                    if report.broken is not None:
                        way = self.space.in_full(self.trail.way(self.space, report.broken))
                        return evolve(self.now, way=way)
                if monotonic() - saved > SAVE_SECONDS:
                    self._save()
                    saved = monotonic()
                on_progress(self.now)
            self._save()
        return evolve(self.now, stopped=why if self.now.waiting else "")

    def _shares_at_first(self) -> dict[int, Waiting]:
        """Who begins with which places: the first one, or those that waited in the checkpoint."""
        self._make_room()
        if self.checkpoint is None or not self.checkpoint.saved:
            first = [self.space.first()]
            fingerprints = self.space.fingerprints(first)
            self.visited.add(fingerprints, first, 0)
            return {0: {0: self.trail.append(0, fingerprints, [0])}}
        assert isinstance(self.visited, Fingerprints)
        for some in self.trail.fingerprints():
            self.visited.put(some)
        count = len(self.all)
        return {
            each: {
                depth: share
                for depth, of in self.checkpoint.waiting.items()
                if (share := of[len(of) * each // count : len(of) * (each + 1) // count])
            }
            for each in self.all
        }

    def _make_room(self) -> None:
        self.room = max(self.room, min(self.now.distinct // 4, 1 << 17))
        if any(report.is_cramped for report in self.reports):
            self.room *= 2
        if isinstance(self.visited, Fingerprints):
            self.visited.make_room(self.now.distinct + self.room * len(self.all))

    def _nearest(self) -> int:
        return min((depth for report in self.reports for depth in report.waiting), default=0)

    def _why_over(self, is_interrupted: bool) -> str:
        limits, now, before = self.limits, self.now, self.before
        if limits.depth is not None and self._nearest() >= limits.depth:
            return "depth"
        if limits.places is not None and now.distinct - before.distinct >= limits.places:
            return "places"
        if limits.seconds is not None and now.seconds - before.seconds >= limits.seconds:
            return "seconds"
        return "interrupted" if is_interrupted else ""

    def _loads(self) -> list[int]:
        """How many places each worker could expand now."""
        if self.means.depth_first:
            return [sum(report.waiting.values()) for report in self.reports]
        depth = self._nearest()
        return [report.waiting.get(depth, 0) for report in self.reports]

    def _plan(self) -> tuple[dict[int, Waiting], int, list[int]]:
        """Who has nothing to do takes over from who has most; then all that follows is his, too."""
        self._make_room()
        loads, shares = self._loads(), {}
        least = 2 if self.means.depth_first else self.space.batch
        for idle in (each for each in self.all if not loads[each]):
            busy = max((each for each in self.all if each not in shares), key=loads.__getitem__)
            if loads[busy] >= least:
                has = self.reports[busy].waiting
                depth = min(has)
                count = (has[depth] + 2) // 3  # a third: he has to make them again first
                (shares[idle],) = self.crew.ask(Worker.give, {busy: (depth, count)})
                has[depth] -= count
                if not has[depth]:
                    del has[depth]
                loads[busy], loads[idle] = loads[busy] - count, count
        places = self.room // 2
        if self.limits.places is not None:
            places = min(places, self.limits.places + self.before.distinct - self.now.distinct)
        return shares, places, loads

    def _shift(
        self, shares: dict[int, Waiting], places: int, loads: list[int] | None = None
    ) -> None:
        depth = None if self.means.depth_first else self._nearest()
        shift = Shift(depth, self.limits.depth, SHIFT_SECONDS, places, self.room, calls=False)
        self.bell[0] = 0
        orders = {
            each: (shares.get(each, {}), evolve(shift, calls=bool(loads and loads[each])))
            for each in self.all
        }
        self.reports = reports = self.crew.ask(Worker.take, orders)
        visited, before = self.visited, self.before
        waiting = sum(sum(report.waiting.values()) for report in reports)
        deepest = max(before.depth, *(report.depth for report in reports))
        self.now = Searched(
            len(visited.depths) if isinstance(visited, Remembered) else sum(self.trail.lengths()),
            self.now.generated + sum(report.generated for report in reports),
            deepest if depth is None or not waiting else self._nearest(),
            waiting,
            before.seconds + monotonic() - self.began,
            taken=sorted({*before.taken}.union(*(report.taken for report in reports))),
            remarks=sorted({*before.remarks}.union(*(report.remarks for report in reports))),
            checks=dict(sum((Counter(each.checks) for each in reports), Counter(before.checks))),
            resumed=before.distinct,
        )

    def _save(self) -> None:
        if self.checkpoint is not None:
            waiting = self.crew.ask(Worker.waiting, dict.fromkeys(self.all, ()))
            self.checkpoint.save(self.trail, waiting, asdict(self.now))
