"""An asyncio event loop that runs on simulated time and connects only to the simulator.

Operators run on it unmodified, in any thread. Connections are in memory.
"""

from __future__ import annotations

import asyncio
import socket
import sys
import warnings
from asyncio import BaseTransport, Future
from collections.abc import Callable
from errno import ECONNREFUSED
from importlib.util import find_spec, module_from_spec
from itertools import count
from selectors import SelectorKey, SelectSelector
from typing import Any

from wavetank.programs.operators.sandbox.network import open_simulated_connection
from wavetank.programs.operators.sandbox.scheduler import Scheduler
from wavetank.programs.operators.sandbox.transport import MemoryTransport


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


class _SimulatedSelector(SelectSelector):
    """A selector that waits in the scheduler until the loop has a callback to run."""

    def __init__(self, scheduler: Scheduler, has_work: Callable[[], object]) -> None:
        super().__init__()
        self._scheduler, self._has_work = scheduler, has_work

    def select(self, timeout: float | None = None) -> list[tuple[SelectorKey, int]]:
        self._scheduler.wait(self._has_work, timeout)
        return []


class DeterministicEventLoop(asyncio.SelectorEventLoop):
    """An event loop on which neither memory addresses nor signals affect a run."""

    def __init__(self, selector: SelectSelector) -> None:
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
        """Ignore the handler: the operator gets no signals."""

    def remove_signal_handler(self, sig: int) -> bool:
        """Return False: no handler is ever installed."""
        return False


class SimulatedEventLoop(DeterministicEventLoop):
    """An event loop in the operator's process."""

    def __init__(self, scheduler: Scheduler) -> None:
        self._scheduler = scheduler
        super().__init__(_SimulatedSelector(scheduler, lambda: vars(self)["_ready"]))

    def time(self) -> float:
        """Return simulated seconds."""
        return self._scheduler.now

    def _write_to_self(self) -> None:
        """Do nothing: the selector sees callbacks from other threads without being woken."""

    async def getaddrinfo(self, host: Any, port: Any, **options: Any) -> Any:
        """Resolve a name without a thread, since the simulator's resolver never blocks."""
        return socket.getaddrinfo(host, port, **options)

    async def sock_connect(self, sock: socket.socket, address: Any) -> None:
        """Connect a socket, which succeeds or fails at once."""
        sock.connect(address)

    async def create_connection(  # type: ignore[override]
        self,
        protocol_factory: Callable[[], asyncio.Protocol],
        host: str | None = None,
        port: int | None = None,
        *,
        ssl: Any = None,
        sock: Any = None,
        **_: Any,
    ) -> tuple[BaseTransport, asyncio.Protocol]:
        """Open an in-memory connection to the cluster."""
        if sock is None:
            connection = open_simulated_connection(self._scheduler, (host, port))
        else:
            connection, sock.connection = sock.connection, None
            sock.close()
        if (ssl and not self._scheduler.skips_tls) or connection is None:
            raise OSError(ECONNREFUSED, "the simulator supports only plain HTTP")
        protocol = protocol_factory()
        transport = MemoryTransport(self, protocol, connection)
        protocol.connection_made(transport)
        return transport, protocol

    async def start_tls(self, transport: Any, *_: Any, **__: Any) -> Any:
        """Return the same transport, because a mock gets plain HTTP."""
        return transport


def install_event_loop(scheduler: Scheduler) -> None:
    """Make every new event loop of this process a :class:`SimulatedEventLoop`."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        policy: Any = asyncio.get_event_loop_policy()
    type(policy)._loop_factory = staticmethod(lambda: SimulatedEventLoop(scheduler))
    vars(asyncio)["set_event_loop_policy"] = lambda policy: None  # such as that of uvloop
    if (spec := find_spec("uvloop")) is not None:  # its loop would wait in C, in real time
        sys.modules["uvloop"] = stand_in = module_from_spec(spec)
        vars(stand_in).update(
            run=lambda main, *, debug=None, **_: asyncio.run(main, debug=debug),
            install=lambda: None,
            new_event_loop=asyncio.new_event_loop,
            Loop=type("Loop", (), {"__new__": lambda cls: asyncio.new_event_loop()}),
            EventLoopPolicy=type(policy),
        )
