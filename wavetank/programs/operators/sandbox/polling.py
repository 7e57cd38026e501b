"""Makes ``select``, ``poll`` and ``selectors`` wait in the scheduler, on simulated connections."""

from __future__ import annotations

import select
import selectors
from collections.abc import Callable, Iterable
from typing import Any

from wavetank.programs.operators.sandbox.network import simulated_poll_events
from wavetank.programs.operators.sandbox.scheduler import Scheduler

MIN_WAIT_S = 0.001
"""The least time that a poll without a result takes, so that a loop of them lets time pass."""


def _file_descriptor(file: Any) -> int:
    return file if isinstance(file, int) else int(file.fileno())


def install_polling(scheduler: Scheduler) -> None:
    """Patch this process. Real descriptors, such as pipes, are checked without blocking."""
    real_poll = select.poll

    def events_of(descriptor: int, wanted: int) -> int:
        if (events := simulated_poll_events(descriptor)) is not None:
            return events & wanted
        poller = real_poll()
        poller.register(descriptor, wanted)
        return sum(found for _, found in poller.poll(0))

    def wait(is_ready: Callable[[], object], seconds: float | None) -> None:
        if not is_ready():
            scheduler.wait(is_ready, None if seconds is None else max(seconds, MIN_WAIT_S))

    class Poll:
        def __init__(self) -> None:
            self._wanted: dict[int, int] = {}

        def register(self, file: Any, events: int = select.POLLIN | select.POLLOUT) -> None:
            self._wanted[_file_descriptor(file)] = events

        modify = register

        def unregister(self, file: Any) -> None:
            del self._wanted[_file_descriptor(file)]

        def _ready(self) -> list[tuple[int, int]]:
            return [(n, e) for n, wanted in self._wanted.items() if (e := events_of(n, wanted))]

        def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
            wait(self._ready, None if timeout is None or timeout < 0 else timeout / 1000)
            return self._ready()

    def simulated_select(
        readers: Iterable[Any], writers: Iterable[Any], _: Any, timeout: float | None = None
    ) -> tuple[list[Any], ...]:
        groups: tuple[tuple[list[Any], int], ...]
        groups = ((list(readers), select.POLLIN), (list(writers), select.POLLOUT), ([], 0))

        def ready() -> tuple[list[Any], ...]:
            return tuple(
                [each for each in files if events_of(_file_descriptor(each), wanted)]
                for files, wanted in groups
            )

        wait(lambda: any(ready()), timeout)
        return ready()

    vars(select).update(poll=Poll, select=simulated_select)
    patched: Any = selectors
    patched.PollSelector._selector_cls = Poll
    patched.SelectSelector._select = staticmethod(simulated_select)
    patched.DefaultSelector = selectors.PollSelector
