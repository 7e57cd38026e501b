"""Makes ``select``, ``poll`` and ``selectors`` wait in the scheduler, on simulated connections."""

from __future__ import annotations

import selectors
import sys
from collections.abc import Callable, Iterable
from functools import partial
from selectors import EVENT_READ, EVENT_WRITE, SelectorKey
from typing import Any

from wavetank.core.interception.patches import Patches
from wavetank.core.interception.sockets import (
    POLL,
    POLLHUP,
    POLLIN,
    POLLOUT,
    SELECT,
    Sockets,
    poll_really,
    ready_descriptors,
)

_POLL_EVENTS = {
    EVENT_READ: POLLIN,
    EVENT_WRITE: POLLOUT,
    EVENT_READ | EVENT_WRITE: POLLIN | POLLOUT,
}

_SELECTORS = tuple(
    getattr(selectors, name)
    for name in ("SelectSelector", "PollSelector", "EpollSelector", "KqueueSelector")
    if hasattr(selectors, name)
)


def _file_descriptor(file: Any) -> int:
    return file if isinstance(file, int) else int(file.fileno())


def _seconds(milliseconds: float | None) -> float | None:
    return None if milliseconds is None or milliseconds < 0 else milliseconds / 1000


class _Poll:
    """Stands in for the result of ``select.poll``, which hides the ``wanted`` events."""

    def __init__(self) -> None:
        self.wanted: dict[int, int] = {}

    def register(self, file: Any, events: int = POLLIN | POLLOUT) -> None:
        self.wanted[_file_descriptor(file)] = events

    modify = register

    def unregister(self, file: Any) -> None:
        del self.wanted[_file_descriptor(file)]

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        return poll_really(self.wanted, _seconds(timeout))


def _wait(sockets: Sockets, wanted: dict[int, int], seconds: float | None) -> list[tuple[int, int]]:
    __tracebackhide__ = True
    least = sockets.threads.shortest_poll
    timeout = None if seconds is None else max(seconds, least)
    return ready_descriptors(wanted) or sockets.wait_for(wanted, timeout)


def select_keys(
    keys: Iterable[SelectorKey], wait: Callable[[dict[int, int]], list[tuple[int, int]]]
) -> list[tuple[SelectorKey, int]]:
    """Do the work of a selector with a function that waits for the events of ``poll``."""
    __tracebackhide__ = True
    by_descriptor = {key.fd: key for key in keys}
    wanted = {descriptor: _POLL_EVENTS[key.events] for descriptor, key in by_descriptor.items()}
    return [
        (by_descriptor[descriptor], _selector_events(events) & by_descriptor[descriptor].events)
        for descriptor, events in wait(wanted)
    ]


def _selector_events(events: int) -> int:
    """Convert the events of ``poll`` to a selector's. An error wakes a reader and a writer."""
    is_readable = events & ~POLLOUT
    is_writable = events & ~POLLIN
    return (EVENT_READ if is_readable else 0) | (EVENT_WRITE if is_writable else 0)


def patch_polling(patches: Patches, sockets: Sockets) -> None:
    """Patch the modules. Real descriptors, such as pipes, are checked without blocking."""

    def select_files(
        readers: Iterable[Any],
        writers: Iterable[Any],
        others: Any,
        timeout: float | None = None,
        /,
    ) -> Any:
        __tracebackhide__ = True
        is_invalid = timeout is not None and timeout < 0
        if is_invalid or not sockets.threads.controls(sys._getframe()):
            return SELECT.real(readers, writers, others, timeout)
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

    def poll(real: Any, poller: _Poll, timeout: float | None = None) -> Any:
        __tracebackhide__ = True
        if not sockets.threads.controls(sys._getframe(1)):
            return real(poller, timeout)
        return _wait(sockets, poller.wanted, _seconds(timeout))

    def select_in(real: Any, selector: Any, timeout: float | None = None) -> Any:
        __tracebackhide__ = True
        if not sockets.threads.controls(sys._getframe(1)):
            return real(selector, timeout)
        keys = (selector.get_map() or {}).values()
        return select_keys(keys, partial(_wait, sockets, seconds=timeout))

    patches.redirect(SELECT, select_files)
    patches.replace(_Poll, poll=poll)
    for each in _SELECTORS:
        patches.replace(each, select=select_in)
    if POLL is not None:
        patches.redirect(POLL, _Poll)
        # Unlike epoll, it accepts a descriptor without asking the kernel.
        patches.set(selectors, DefaultSelector=selectors.PollSelector)
