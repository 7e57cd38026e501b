"""An asyncio event loop that runs on simulated time and connects only to the simulator.

Operators run on it unmodified. When nothing is ready, the clock jumps to the next timer.
Connections are in memory. Work submitted to an executor runs immediately inside the loop, so the
operating system's thread scheduler cannot affect a run.
"""

from __future__ import annotations

import asyncio
import socket
from asyncio import AbstractEventLoop, BaseTransport, Future
from collections.abc import Callable, Mapping
from contextlib import suppress
from errno import ECONNREFUSED
from selectors import SelectorKey, SelectSelector
from typing import Any

from wavetank.compat.in_process import REPLACEMENTS as REPLACEMENTS
from wavetank.programs.operators.sandbox.event_loop import DeterministicEventLoop
from wavetank.programs.operators.sandbox.network import HOST, PORT
from wavetank.programs.operators.sandbox.scheduler import MAX_BUSY_ITERATIONS
from wavetank.programs.operators.timer_queue import TimerQueue

Connect = Callable[[AbstractEventLoop, asyncio.Protocol], BaseTransport]


class BusyLoopError(Exception):
    """The operator is in a busy loop and never waits."""


class _SimulatedSelector(SelectSelector):
    """A selector that advances simulated time instead of blocking."""

    def __init__(self, agenda: TimerQueue) -> None:
        super().__init__()
        self.agenda = agenda
        self.over = 0.0
        self.is_over = False
        self._turns = 0

    def select(self, timeout: float | None = None) -> list[tuple[SelectorKey, int]]:
        self._turns += 1
        if self._turns > MAX_BUSY_ITERATIONS:
            raise BusyLoopError
        if timeout is not None and timeout <= 0:
            return []
        if self.is_over:
            self.over += timeout or 0.0
            return []
        before = self.agenda.now
        self.agenda.go_on(None if timeout is None else before + timeout)
        if self.agenda.now > before:
            self._turns = 0
        return []


class SimulatedEventLoop(DeterministicEventLoop):
    """The event loop for one operator process, from its start to its crash or exit.

    - ``agenda``: the clock shared with the cluster.
    - ``connect``: opens a connection to the cluster.
    """

    def __init__(self, agenda: TimerQueue, connect: Connect) -> None:
        self._waiting = _SimulatedSelector(agenda)
        self._connect = connect
        self._sockets: dict[int, Any] = {}
        super().__init__(self._waiting)

    def time(self) -> float:
        """Return simulated seconds. During shutdown they advance for this loop only."""
        return self._waiting.agenda.now + self._waiting.over

    def bury(self) -> None:
        """Cancel all remaining tasks and close the loop, without advancing the cluster's clock."""
        self._waiting.is_over = True
        with suppress(BusyLoopError):
            for _ in range(5):
                running = [task for task in asyncio.all_tasks(self) if not task.done()]
                if not running:
                    break
                for task in running:
                    task.cancel()
                self.call_later(60, self.stop)  # a timer, because some operators cancel every task
                self.run_forever()
        self.set_exception_handler(lambda loop, context: None)
        self.close()

    # -- Connections ------------------------------------------------------------------------------

    async def getaddrinfo(self, host: Any, port: Any, **_: Any) -> list[Any]:
        """Resolve localhost. No other name exists in the simulator."""
        if host not in (HOST, "localhost", None):
            raise socket.gaierror(
                socket.EAI_NONAME, f"cannot resolve {host!r}: the simulator resolves only localhost"
            )
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (HOST, int(port or 0)))]

    async def sock_connect(self, sock: socket.socket, address: Any) -> None:
        """Record the destination address. No data passes through the real socket."""
        require_cluster_address(address[0], address[1])
        self._sockets[sock.fileno()] = address

    async def create_connection(  # type: ignore[override]
        self,
        protocol_factory: Callable[[], asyncio.Protocol],
        host: str | None = None,
        port: int | None = None,
        *,
        ssl: Any = None,
        sock: socket.socket | None = None,
        **_: Any,
    ) -> tuple[BaseTransport, asyncio.Protocol]:
        """Open an in-memory connection to the cluster."""
        if sock is not None:
            host, port = self._sockets.pop(sock.fileno(), (None, None))[:2]
            sock.close()
        require_cluster_address(host, port)
        if ssl:
            raise OSError(ECONNREFUSED, "the simulator does not support TLS")
        protocol = protocol_factory()
        transport = self._connect(self, protocol)
        protocol.connection_made(transport)
        return transport, protocol

    # -- Threads and errors -----------------------------------------------------------------------

    def run_in_executor(  # type: ignore[override]
        self, executor: Any, func: Callable[..., Any], *args: Any
    ) -> Future[Any]:
        """Run ``func`` immediately. The awaiting task resumes in the next loop iteration."""
        future = self.create_future()
        try:
            future.set_result(func(*args))
        except StopIteration as error:
            future.set_exception(RuntimeError(f"StopIteration from {func}: {error}"))
        except (KeyboardInterrupt, SystemExit):
            raise
        except BaseException as error:
            future.set_exception(error)
        return future

    def call_exception_handler(self, context: Mapping[str, Any]) -> None:
        """Report an unhandled error, unless the operator has already been stopped."""
        if not self._waiting.is_over:
            super().call_exception_handler(dict(context))


def require_cluster_address(host: str | None, port: int | None) -> None:
    """Raise ``OSError`` (ECONNREFUSED) for any address other than the cluster's."""
    if (host, port) not in ((HOST, PORT), ("localhost", PORT)):
        raise OSError(
            ECONNREFUSED,
            f"cannot connect to {host}:{port}: only the simulated API server is reachable",
        )
