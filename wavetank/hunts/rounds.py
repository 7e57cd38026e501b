"""One hunt by several processes: the same findings from the same seed, however many there are.

A hunt is cut into tasks of a fixed number of steps, each with a seed of its own that follows from
the hunt's. A task is plain data, and so is what comes of it, so that any engine could run it. The
results are merged in the order of the tasks; who has run them, and when, makes no difference.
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
"""Seconds between two looks at the clock."""

LAST_WORDS = 10.0
"""Seconds that workers have to give back what they have when the hunt ends."""

TASK_STEPS = 20_000
"""Steps of one task at most."""

ROUND = 16
ROUND_MOST = 1024
"""Tasks of the first round; each has twice as many as the last, up to so many. What has broken in
one round is not asked again in the next, which goes on from the ways that it has come."""


@frozen
class Task:
    """A part of a hunt, in the words of :meth:`Order.of`.

    ``number``: its place among all; ``extensions``: the user's own files; ``but``: invariants that
    are not asked any more. ``findings``: it ends after so many. ``ways``: the corpus. ``until``:
    when the time of the hunt is up, in seconds since the epoch.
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
    """What came of a task: the result without its traces and invariants, and the traces as text."""

    number: int
    result: HuntResult
    traces: tuple[str, ...]


@frozen
class Found:
    """A ``trace``, as text, of the task of this ``number``, which is not over yet.

    One that ``is_raw`` is not shrunk, and counts only if nothing follows it.
    """

    number: int
    trace: str
    is_raw: bool = False


class Crew(Protocol):
    """Who does tasks: processes of this machine, or the workers of a cluster."""

    def give(self, task: Task) -> None:
        """Somebody will do it."""

    def wait(self, seconds: float) -> Part | Found | None:
        """The next news; None when none comes in so many seconds."""

    def stop(self) -> Iterator[Part | Found]:
        """Everybody ends; what they have until then."""

    def close(self) -> None:
        """Nothing is left of the hunt."""


@cache
def _with(extensions: tuple[str, ...]) -> None:
    """The user's own files are loaded, once in each process."""
    load_extensions(extensions)


def carry_out(task: Task, on_progress: Callable[[Progress], None] = lambda now: None) -> Part:
    """Run one task, wherever it is."""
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
    """The tasks of a round that begins with the ``first``; fewer where the budget ends in it."""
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
    """A hunt: the ``words`` of its ``order``, the user's own files, and how much is to be found."""

    order: Order
    words: dict[str, Any]
    extensions: tuple[str, ...] = ()
    findings_max: int = 1


def hunt_by(
    crew: Crew, whole: Whole, on_progress: Callable[[Progress], None] = lambda progress: None
) -> HuntResult:
    """Hunt with this crew, until enough is found or the budget is spent."""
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
    """What is known of the whole: parts count in the order of their numbers."""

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
        """The invariants that have broken often enough."""
        return tuple(name for name, n in self.broken.items() if n >= self.whole.order.samples)

    @property
    def is_late(self) -> bool:
        most = self.whole.order.budget.seconds
        return most is not None and self.seconds >= most

    @property
    def is_over(self) -> bool:
        return len(self.done) >= self.whole.findings_max or self.is_late

    def take(self, news: Part | Found | None) -> None:
        """A part waits until those before it are there; a trace is told at once, to be saved."""
        if isinstance(news, Found):
            if news.number >= len(self.parts) and news.number not in self.waiting:
                left = (e for e in self.early if e.number != news.number or not e.is_raw)
                self.early = [*left, news]
                self._tell(found=load_trace(news.trace, SOURCE))
        elif news is not None:
            self.waiting[news.number] = news
            self.early = [each for each in self.early if each.number != news.number]
        self._tell()

    def _tell(self, **news: Any) -> None:
        there = (*self.parts, *(each.result for each in self.waiting.values()))
        runs, steps = sum(each.episodes for each in there), sum(each.steps for each in there)
        self.on_progress(Progress(runs, steps, self.seconds, **news))

    def merge(self, number: int) -> None:
        """Count a part, if it has come and anything more is wanted."""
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
        """Count a trace, if more of its invariant are wanted."""
        trace = load_trace(text, SOURCE)
        if trace.invariant not in self.done and len(self.done) < self.whole.findings_max:
            self.broken[trace.invariant] += times
            self.causes = grouped((*self.causes, Cause(trace, variant, times)))
            if self.causes[-1].trace is trace:
                self._tell(found=trace)

    def result(self) -> HuntResult:
        """All of it as the result of one hunt."""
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
