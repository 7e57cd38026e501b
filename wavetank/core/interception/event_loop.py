"""An asyncio event loop that runs on simulated time, with in-memory connections."""

from __future__ import annotations

import asyncio
import socket
import sys
import warnings
from asyncio import BaseTransport, Future
from collections.abc import Callable
from itertools import count
from math import ulp
from selectors import EVENT_READ, EVENT_WRITE, BaseSelector, SelectorKey, SelectSelector
from typing import Any

from wavetank.core.interception.patches import Patches
from wavetank.core.interception.sockets import POLLIN, POLLOUT, Sockets, detach
from wavetank.core.interception.transport import MemoryTransport

_POLL_EVENTS = {
    EVENT_READ: POLLIN,
    EVENT_WRITE: POLLOUT,
    EVENT_READ | EVENT_WRITE: POLLIN | POLLOUT,
}


class _Numbered:
    """An object hashed by creation order, so set order does not depend on memory addresses."""

    def __init__(self, number: int, *args: Any, **more: Any) -> None:
        self._number = number
        super().__init__(*args, **more)

    def __hash__(self) -> int:
        return self._number


class NumberedFuture(_Numbered, asyncio.Future[Any]):
    """A future hashed by creation order."""


class NumberedTask(_Numbered, asyncio.Task[Any]):
    """A task hashed by creation order."""


class DeterministicEventLoop(asyncio.SelectorEventLoop):
    """An event loop on which neither memory addresses nor signals affect a run."""

    def __init__(self, selector: BaseSelector | None = None) -> None:
        self._numbers = count(1)
        super().__init__(selector)
        self.set_task_factory(
            lambda loop, work, **more: NumberedTask(next(self._numbers), work, loop=loop, **more)
        )

    def create_future(self) -> Future[Any]:
        """Return a future whose position in a set is the same in every run."""
        return NumberedFuture(next(self._numbers), loop=self)

    def add_signal_handler(  # type: ignore[override]
        self, sig: int, callback: Any, *args: Any
    ) -> None:
        """Ignore the handler: simulated code gets no signals."""

    def remove_signal_handler(self, sig: int) -> bool:
        """Return False: no handler is ever installed."""
        return False


class SimulatedEventLoop(DeterministicEventLoop):
    """An event loop of simulated code. ``sockets`` are those of the simulation that runs it."""

    def __init__(self, sockets: Sockets) -> None:
        self.sockets = sockets
        super().__init__(SelectSelector())

    def time(self) -> float:
        """Return simulated seconds."""
        return self.sockets.threads.monotonic()

    def _write_to_self(self) -> None:
        """Do nothing: the scheduler sees callbacks from other threads without being woken."""

    def create_task(self, coro: Any, **options: Any) -> Any:
        """Create a task, and tell the simulator."""
        task = super().create_task(coro, **options)
        self.sockets.threads.note_task(task)
        return task

    async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
        """Resolve a name without a thread, since the simulator's resolver never blocks."""
        return socket.getaddrinfo(host, port, **options)

    async def create_connection(  # type: ignore[override]
        self,
        protocol_factory: Callable[[], asyncio.Protocol],
        host: Any = None,
        port: Any = None,
        *,
        sock: Any = None,
        **options: Any,
    ) -> tuple[BaseTransport, asyncio.Protocol]:
        """Open an in-memory connection, unless the simulator allows a real one."""
        __tracebackhide__ = True
        network = self.sockets.network
        connection = network.connect((host, port)) if sock is None else detach(sock)
        if connection is None:
            real = super().create_connection
            return await real(protocol_factory, host, port, sock=sock, **options)
        if sock is not None:
            sock.close()
        if options.get("ssl"):
            network.start_tls()
        protocol = protocol_factory()
        transport = MemoryTransport(self, protocol, connection)
        protocol.connection_made(transport)
        return transport, protocol

    async def start_tls(self, transport: Any, *arguments: Any, **options: Any) -> Any:
        """Return the same transport if it is in memory, since that carries plain text."""
        __tracebackhide__ = True
        if not isinstance(transport, MemoryTransport):
            return await super().start_tls(transport, *arguments, **options)
        self.sockets.network.start_tls()
        return transport


def _select(loop: Any, sockets: Sockets, timeout: float | None) -> list[tuple[SelectorKey, int]]:
    """Wait until the loop has a callback to run, or one of its descriptors is ready."""
    __tracebackhide__ = True
    keys = {key.fd: key for key in loop._selector.get_map().values()}
    if isinstance(loop, SimulatedEventLoop):
        del keys[vars(loop)["_ssock"].fileno()]
    wanted = {descriptor: _POLL_EVENTS[key.events] for descriptor, key in keys.items()}
    return [
        (keys[descriptor], _selector_events(events) & keys[descriptor].events)
        for descriptor, events in sockets.wait_for(wanted, timeout, lambda: loop._ready)
    ]


def _selector_events(events: int) -> int:
    """An error wakes both a reader and a writer."""
    is_readable = events & ~POLLOUT
    is_writable = events & ~POLLIN
    return (EVENT_READ if is_readable else 0) | (EVENT_WRITE if is_writable else 0)


def defer_timers(loop: Any, seconds: float) -> None:
    """Let no timer of a loop fire within that many seconds."""
    earliest = loop.time() + seconds
    for timer in loop._scheduled:  # that stays a heap
        timer._when = max(timer._when, earliest)


def uvloop_stand_ins() -> dict[str, Any]:
    """Return replacements for the names of uvloop, whose loop would wait in C, in real time."""
    return {
        "run": lambda main, *, debug=None, **_: asyncio.run(main, debug=debug),
        "install": lambda: None,
        "new_event_loop": asyncio.new_event_loop,
        "Loop": type("Loop", (), {"__new__": lambda cls: asyncio.new_event_loop()}),
        "EventLoopPolicy": type(_policy()),
    }


def _policy() -> Any:
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        return asyncio.get_event_loop_policy()


def patch_event_loops(patches: Patches, sockets: Sockets) -> None:
    """Give simulated code a :class:`SimulatedEventLoop`. An older loop also waits in simulation."""
    policy = _policy()
    real_factory = policy._loop_factory
    real_run = asyncio.BaseEventLoop.run_forever

    def new_loop() -> Any:
        is_simulated = sockets.threads.controls(sys._getframe(1))
        return SimulatedEventLoop(sockets) if is_simulated else real_factory()

    def run_forever(loop: Any) -> None:
        __tracebackhide__ = True
        with Patches() as running:
            if sockets.threads.controls(sys._getframe(1)):
                running.set(loop._selector, select=lambda timeout: _select(loop, sockets, timeout))
                # On a clock that is a date, a finer resolution would hide a timer that is due.
                resolution = max(loop._clock_resolution, 2 * ulp(sockets.threads.monotonic()))
                running.set(loop, sockets=sockets, _clock_resolution=resolution)
            real_run(loop)

    patches.set(policy, _loop_factory=new_loop, _local=type(policy._local)())
    patches.set(asyncio.BaseEventLoop, run_forever=run_forever)
    patches.set(asyncio, set_event_loop_policy=lambda policy: None)  # such as that of uvloop
    if "uvloop" in sys.modules:
        patches.set(sys.modules["uvloop"], **uvloop_stand_ins())
