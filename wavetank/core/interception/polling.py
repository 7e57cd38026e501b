"""Makes ``select``, ``poll`` and ``selectors`` wait in the scheduler, on simulated connections."""

from __future__ import annotations

import select
import selectors
import sys
from collections.abc import Iterable
from typing import Any

from wavetank.core.interception.patches import Patches
from wavetank.core.interception.sockets import (
    POLLHUP,
    POLLIN,
    POLLOUT,
    Sockets,
    poll_really,
    ready_descriptors,
)


def _file_descriptor(file: Any) -> int:
    return file if isinstance(file, int) else int(file.fileno())


class _Poll:
    """Stands in for the result of ``select.poll``."""

    def __init__(self, sockets: Sockets) -> None:
        self._sockets = sockets
        self._wanted: dict[int, int] = {}

    def register(self, file: Any, events: int = POLLIN | POLLOUT) -> None:
        self._wanted[_file_descriptor(file)] = events

    modify = register

    def unregister(self, file: Any) -> None:
        del self._wanted[_file_descriptor(file)]

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        __tracebackhide__ = True
        seconds = None if timeout is None or timeout < 0 else timeout / 1000
        if not self._sockets.threads.controls(sys._getframe(1)):
            return poll_really(self._wanted, seconds)
        return _wait(self._sockets, self._wanted, seconds)


def _wait(sockets: Sockets, wanted: dict[int, int], seconds: float | None) -> list[tuple[int, int]]:
    __tracebackhide__ = True
    least = sockets.threads.shortest_poll
    timeout = None if seconds is None else max(seconds, least)
    return ready_descriptors(wanted) or sockets.wait_for(wanted, timeout)


def patch_polling(patches: Patches, sockets: Sockets) -> None:
    """Patch the modules. Real descriptors, such as pipes, are checked without blocking."""
    real_select = select.select

    def simulated_select(
        readers: Iterable[Any], writers: Iterable[Any], others: Any, timeout: float | None = None
    ) -> tuple[list[Any], ...]:
        __tracebackhide__ = True
        if not sockets.threads.controls(sys._getframe(1)):
            return real_select(readers, writers, others, timeout)
        groups = {POLLIN: list(readers), POLLOUT: list(writers)}
        wanted: dict[int, int] = {}
        for event, files in groups.items():
            for descriptor in map(_file_descriptor, files):
                wanted[descriptor] = wanted.get(descriptor, 0) | event
        found = dict(_wait(sockets, wanted, timeout))
        ready = (
            [e for e in files if found.get(_file_descriptor(e), 0) & (event | POLLHUP)]
            for event, files in groups.items()
        )
        return (*ready, [])

    def new_poll() -> _Poll:
        return _Poll(sockets)

    patches.set(select, select=simulated_select)
    patches.set(selectors.SelectSelector, _select=staticmethod(simulated_select))
    if hasattr(select, "poll"):
        patches.set(select, poll=new_poll)
        patches.set(selectors.PollSelector, _selector_cls=staticmethod(new_poll))
        patches.set(selectors, DefaultSelector=selectors.PollSelector)
