"""Lets workers play the visits that the engine will probably want next."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator
from itertools import chain, islice

from wavetank.search.timelines.visits import Visit
from wavetank.stateful.workers.reports import PassReport, Workers

MAX_VISITS_AHEAD = 20_000
"""Most visits by which the workers may be ahead of the search."""

POLL_SECONDS = 0.25
"""The longest wait for a worker before the others are given visits."""


class Lookahead:
    """The reports of ``workers`` that the engine has not yet asked for.

    Once a visit has not passed plainly, the workers get no others. The engine still takes the
    reports that precede it in its own order.
    """

    def __init__(self, upcoming: Callable[[], Iterator[Visit]], workers: Workers) -> None:
        self._upcoming = upcoming
        self._workers = workers
        self._running: set[Hashable] = set()
        self._reports: dict[Hashable, PassReport] = {}
        self.has_stopped = False

    def report_of(self, visit: Visit) -> PassReport | None:
        """Return the report of the engine's next visit, or None if the caller must play it."""
        while visit.key not in self._reports:
            self._give(visit)
            may_wait = self._workers.is_worth_waiting_for and not self.has_stopped
            if visit.key not in self._running and not may_wait:
                return None
            for ended, report in self._workers.receive(POLL_SECONDS):
                self._running.remove(ended.key)
                if report is None:
                    self.has_stopped = True
                else:
                    self._reports[ended.key] = report
        return self._reports.pop(visit.key)

    def _give(self, first: Visit) -> None:
        if not self.has_stopped:
            others = (each for each in self._upcoming() if each.key != first.key)
            upcoming = islice(chain([first], others), MAX_VISITS_AHEAD)
            new = (e for e in upcoming if e.key not in self._running and e.key not in self._reports)
            self._running.update(each.key for each in self._workers.give(new))
