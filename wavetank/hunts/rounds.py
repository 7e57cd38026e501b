"""Parallel hunt: the same seed gives the same findings with any number of processes.

A hunt is split into tasks with a fixed number of steps, each with its own seed derived from the
hunt's seed. Tasks and their results are plain data, so any execution engine can run them. Results
are merged in task order, so it does not matter which worker ran a task, or when.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import cache
from random import Random
from typing import Any, Protocol

from attrs import evolve, field, frozen

from wavetank.drivers import corpus
from wavetank.drivers.corpus import Corpus
from wavetank.extensions import load_extensions
from wavetank.hunts.causes import Cause, grouped
from wavetank.hunts.hunt import HuntResult, Progress
from wavetank.hunts.order import Order
from wavetank.traces.trace_file import dump_trace, load_trace

SOURCE = "a process of the hunt"

LOOK_EVERY = 0.5
"""Seconds between deadline checks."""

LAST_WORDS = 10.0
"""Seconds that workers get to return their results when the hunt ends."""

TASK_STEPS = 20_000
"""Maximum number of steps in one task."""

ROUND = 16
ROUND_MOST = 1024
"""Number of tasks in the first round, and the maximum; each round doubles the count. An invariant
violated in one round is not checked in the next, which also inherits its corpus.
"""


@frozen
class Task:
    """One part of a hunt.

    - ``number``: its position among all tasks.
    - ``words``: keyword arguments for :meth:`Order.of`.
    - ``extensions``: the user's extension files.
    - ``findings``: the task ends after this many findings.
    - ``but``: invariants that are no longer checked.
    - ``ways``: the corpus.
    - ``until``: the hunt's deadline, in seconds since the epoch.
    """

    number: int
    words: dict[str, Any]
    extensions: tuple[str, ...]
    findings: int
    but: tuple[str, ...] = ()
    ways: Corpus = field(factory=dict)
    until: float | None = None


@frozen
class Part:
    """A task's outcome: its ``result`` without traces and invariants, and serialized ``traces``."""

    number: int
    result: HuntResult
    traces: tuple[str, ...]


@frozen
class Found:
    """A serialized ``trace`` from task ``number``, reported while the task is still running.

    A trace with ``is_raw`` is not shrunk, and counts only if nothing supersedes it.
    """

    number: int
    trace: str
    is_raw: bool = False


class Crew(Protocol):
    """An executor of tasks: local processes, or the workers of a cluster."""

    def give(self, task: Task) -> None:
        """Submit a task."""

    def wait(self, seconds: float) -> Part | Found | None:
        """Return the next result or finding, or None if none arrives within ``seconds``."""

    def stop(self) -> Iterator[Part | Found]:
        """Stop all workers, and yield their results and findings so far."""

    def close(self) -> None:
        """Release all resources of the hunt."""


@cache
def _with(extensions: tuple[str, ...]) -> None:
    """Load the user's extensions, once per process."""
    load_extensions(extensions)


def carry_out(task: Task, on_progress: Callable[[Progress], None] = lambda now: None) -> Part:
    """Run one task in the current process."""
    _with(task.extensions)
    order: Order = evolve(Order.of(**task.words), but=task.but, corpus=task.ways)
    if task.until is not None:
        order = evolve(
            order, budget=evolve(order.budget, seconds=max(task.until - time.time(), 0.001))
        )
    result = order.carry_out(task.findings, on_progress)
    traces = tuple(dump_trace(trace) for trace in result.traces)
    return Part(task.number, evolve(result, traces=(), invariants=()), traces)


def tasks_of(whole: Whole, first: int, but: tuple[str, ...]) -> Iterator[Task]:
    """Yield the tasks of the round that starts at task ``first``; fewer if the budget ends."""
    steps = whole.order.budget.steps
    for number in range(first, first + min(first + ROUND, ROUND_MOST)):
        left = TASK_STEPS if steps is None else steps - number * TASK_STEPS
        if left <= 0:
            return
        seed = Random(f"{whole.order.seed}/{number}").getrandbits(32)
        words = {**whole.words, "seed": seed, "budget": str(min(left, TASK_STEPS))}
        yield Task(number, words, whole.extensions, whole.findings_max, but)


@frozen
class Whole:
    """A whole hunt: its ``order``, the ``words`` that built it, extensions and the finding
    limit.
    """

    order: Order
    words: dict[str, Any]
    extensions: tuple[str, ...] = ()
    findings_max: int = 1


def hunt_by(
    crew: Crew, whole: Whole, on_progress: Callable[[Progress], None] = lambda progress: None
) -> HuntResult:
    """Run a hunt on a task pool, until the finding limit is reached or the budget is spent."""
    merged = _Merged(whole, on_progress)
    seconds = whole.order.budget.seconds
    until = None if seconds is None else time.time() + seconds
    with closing(crew):
        try:
            first = 0
            while not merged.is_over:
                tasks = list(tasks_of(whole, first, merged.done))
                if not tasks:
                    break
                for task in tasks:
                    crew.give(evolve(task, ways=merged.ways, until=until))
                for task in tasks:
                    while task.number not in merged.waiting and not merged.is_over:
                        merged.take(crew.wait(LOOK_EVERY))
                    merged.merge(task.number)
                first += len(tasks)
        except KeyboardInterrupt:
            merged.interrupted = True
        if merged.interrupted or merged.is_late:
            for part in crew.stop():
                merged.take(part)
            for number in sorted(merged.waiting):
                merged.merge(number)
            for found in merged.early:
                merged.add(found.trace)
    return merged.result()


class _Merged:
    """Accumulated state of a parallel hunt. Results are merged in task order."""

    def __init__(self, whole: Whole, on_progress: Callable[[Progress], None]) -> None:
        self.whole = whole
        self.on_progress = on_progress
        self.began = time.monotonic()
        self.waiting: dict[int, Part] = {}
        self.early: list[Found] = []
        self.causes: tuple[Cause, ...] = ()
        self.broken: Counter[str] = Counter()
        self.ways = whole.order.corpus or {}
        self.parts: list[HuntResult] = []
        self.found_after: tuple[int, float] | None = None
        self.interrupted = False

    @property
    def seconds(self) -> float:
        return time.monotonic() - self.began

    @property
    def steps(self) -> int:
        return sum(part.steps for part in self.parts)

    @property
    def done(self) -> tuple[str, ...]:
        """The invariants that have been violated ``samples`` times."""
        return tuple(name for name, n in self.broken.items() if n >= self.whole.order.samples)

    @property
    def is_late(self) -> bool:
        limit = self.whole.order.budget.seconds
        return limit is not None and self.seconds >= limit

    @property
    def is_over(self) -> bool:
        return len(self.done) >= self.whole.findings_max or self.is_late

    def take(self, news: Part | Found | None) -> None:
        """Buffer a result until its turn, or report a finding at once so that it can be saved."""
        if isinstance(news, Found):
            if news.number >= len(self.parts) and news.number not in self.waiting:
                remaining = (e for e in self.early if e.number != news.number or not e.is_raw)
                self.early = [*remaining, news]
                self._tell(found=load_trace(news.trace, SOURCE))
        elif news is not None:
            self.waiting[news.number] = news
            self.early = [each for each in self.early if each.number != news.number]
        self._tell()

    def _tell(self, **updates: Any) -> None:
        results = (*self.parts, *(each.result for each in self.waiting.values()))
        runs, steps = sum(each.episodes for each in results), sum(each.steps for each in results)
        self.on_progress(Progress(runs, steps, self.seconds, **updates))

    def merge(self, number: int) -> None:
        """Merge a task's result, if it has arrived and the finding limit is not yet reached."""
        part = self.waiting.pop(number, None)
        if part is None or len(self.done) >= self.whole.findings_max:
            return
        if part.traces and self.found_after is None:
            steps, _ = part.result.found_after or (0, 0.0)
            self.found_after = (self.steps + steps, self.seconds)
        self.parts.append(evolve(part.result, learned={}))
        self.ways = corpus.merged(self.ways, part.result.learned)
        self._tell(learned=part.result.learned)
        for text, (variant, times) in zip(part.traces, part.result.counts, strict=True):
            self.add(text, variant, times)

    def add(self, text: str, variant: str = "", times: int = 1) -> None:
        """Record a trace, unless its invariant already has enough findings."""
        trace = load_trace(text, SOURCE)
        if trace.invariant not in self.done and len(self.done) < self.whole.findings_max:
            self.broken[trace.invariant] += times
            self.causes = grouped((*self.causes, Cause(trace, variant, times)))
            if self.causes[-1].trace is trace:
                self._tell(found=trace)

    def result(self) -> HuntResult:
        """Return everything merged so far as the result of a single hunt."""
        order, parts = self.whole.order, self.parts
        kinds = sum((Counter(part.kinds) for part in parts), Counter[str]())
        first = parts[0].unreached if parts else ()
        fields = parts[0].unchanged if parts else ()
        return HuntResult(
            layer=order.layer.name,
            seed=order.seed,
            budget=order.budget,
            defect=None if order.defect is None else order.defect.id,
            episodes=sum(part.episodes for part in parts),
            steps=self.steps,
            seconds=self.seconds,
            invariants=order.asked,
            traces=tuple(cause.trace for cause in self.causes),
            counts=tuple((cause.variant, cause.times) for cause in self.causes),
            unreached=tuple(n for n in first if all(n in part.unreached for part in parts)),
            unchanged=tuple(n for n in fields if all(n in part.unchanged for part in parts)),
            kinds=dict(kinds),
            found_after=self.found_after,
            interrupted=self.interrupted,
            long=tuple(dict.fromkeys(name for part in parts for name in part.long)),
            manifests=order.manifests,
            left_out=order.left_out,
        )
