"""Forked workers. They inherit the test as it is, and live until the end of one search."""

from __future__ import annotations

import gc
import os
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import islice
from multiprocessing.connection import Connection, Pipe, wait
from typing import Any

from attrs import define, field

from wavetank.core.interrupts.signals import uninterrupted
from wavetank.core.processes.forking import become_worker, fork_child, kill_child
from wavetank.invariants.plurals import format_count
from wavetank.search.timelines.timeline import Timeline
from wavetank.search.timelines.visits import Visit
from wavetank.stateful.workers.reports import PassReport

CHOICES_PER_WORKER = 4
"""The visits, for each worker, among which one looks for a timeline that it has cached."""

_MONITORING_TOOLS = range(3)
"""The IDs in ``sys.monitoring`` of debuggers, coverage tools and profilers."""


def why_not_fork() -> str:
    """Return why a fork of this process would be unsafe or go unobserved, or ""."""
    if not hasattr(os, "fork"):
        return "this system cannot fork"
    if threading.active_count() > 1:
        return "other threads are running"
    is_monitored = any(map(sys.monitoring.get_tool, _MONITORING_TOOLS))
    if is_monitored or sys.gettrace() is not None or sys.getprofile() is not None:
        return "a debugger, a profiler or coverage is active"
    return ""


@define(eq=False)
class _Worker:
    """A process, the ``visit`` that it is playing, and the timelines in its step cache."""

    pid: int
    pipe: Connection[Any, Any]
    visit: Visit | None = None
    cached: set[Timeline] = field(factory=set)


class ForkedWorkers:
    """At most ``jobs`` processes, each forked on demand. There, ``start`` returns the player."""

    def __init__(
        self, jobs: int, start: Callable[[], Callable[[Visit], PassReport | None]]
    ) -> None:
        self._jobs = jobs
        self._start = start
        self._workers: list[_Worker] = []
        self._lost: list[Visit] = []

    @property
    def is_worth_waiting_for(self) -> bool:
        """Whether all workers are busy."""
        return sum(each.visit is not None for each in self._workers) == self._jobs > 0

    def give(self, visits: Iterator[Visit]) -> list[Visit]:
        """Give each idle worker a visit, preferably one that extends a timeline it has played."""
        if self.is_worth_waiting_for:
            return []
        choices = list(islice(visits, CHOICES_PER_WORKER * self._jobs))
        given = []
        while choices and (worker := self._idle_worker()) is not None:
            visit = next((each for each in choices if self._suits(worker, each)), choices[0])
            worker.cached.add(visit.timeline)
            choices.remove(visit)
            given.append(visit)
            try:
                worker.pipe.send(visit)
                worker.visit = visit
            except Exception:  # the worker has died, or a user's action cannot be pickled
                self._lost.append(visit)
        return given

    def receive(self, seconds: float) -> list[tuple[Visit, PassReport | None]]:
        """Return the visits that have ended, after waiting at most this long for one."""
        ended: list[tuple[Visit, PassReport | None]] = [(each, None) for each in self._lost]
        self._lost.clear()
        busy = [each for each in self._workers if each.visit is not None]
        ready = wait([each.pipe for each in busy], 0 if ended else seconds)
        for worker in (each for each in busy if each.pipe in ready):
            assert worker.visit is not None
            report: PassReport | None = None
            with suppress(Exception):  # it has died, or has sent what cannot be unpickled
                report = worker.pipe.recv()
            if report is not None and report.result.slots:
                worker.cached.add(report.result.timeline)
            ended.append((worker.visit, report))
            worker.visit = None
        return ended

    def describe(self) -> str:
        """Return the number of processes."""
        return format_count(len(self._workers), "worker")

    def close(self) -> None:
        """Kill the workers."""
        while self._workers:
            worker = self._workers.pop()
            worker.pipe.close()
            kill_child(worker.pid)

    def _suits(self, worker: _Worker, visit: Visit) -> bool:
        """Return whether no other worker would save more steps on a visit."""
        has_cached = [each for each in self._workers if visit.timeline in each.cached]
        return worker in has_cached or not has_cached

    def _idle_worker(self) -> _Worker | None:
        idle = next((each for each in self._workers if each.visit is None), None)
        if idle is not None or len(self._workers) == self._jobs:
            return idle
        try:
            return self._fork()
        except OSError:  # no more processes, memory or descriptors
            self._jobs = len(self._workers)
            return None

    def _fork(self) -> _Worker:
        """Start a worker, which plays visits until one does not pass or the parent has gone."""
        ours, theirs = Pipe()

        def serve() -> None:
            become_worker([ours, *(each.pipe for each in self._workers)])
            gc.freeze()  # a collection would copy all the pages that it shares with the parent
            play = self._start()
            while (report := play(theirs.recv())) is not None:
                theirs.send(report)

        with uninterrupted(), theirs:
            pid = fork_child(serve)
            self._workers.append(_Worker(pid, ours))
        return self._workers[-1]
