"""Runs asyncio's event loops on simulated time, with in-memory connections.

A loop is simulated from its first use by simulated code until the simulation ends, even if other
code has created it. Before and after that it is an ordinary loop. Its timers keep their remaining
time.
"""

from __future__ import annotations

import asyncio
import socket
import sys
import warnings
from collections.abc import Callable
from functools import partial
from itertools import count
from math import ulp
from selectors import SelectorKey, SelectSelector
from types import ModuleType
from typing import Any
from weakref import WeakKeyDictionary

from wavetank.core.interception.clocks import real_monotonic
from wavetank.core.interception.ordering import (
    Deadline,
    NumberedFuture,
    NumberedTask,
    move_timers,
    patch_ordering,
)
from wavetank.core.interception.patches import Patches
from wavetank.core.interception.polling import select_keys
from wavetank.core.interception.sockets import Sockets, detach
from wavetank.core.interception.transport import MemoryTransport


class DeterministicEventLoop(asyncio.SelectorEventLoop):
    """An event loop that simulated code has created. Its selector accepts any descriptor."""

    def __init__(self) -> None:
        self._is_abandoned = False
        super().__init__(SelectSelector())

    def abandon(self) -> None:
        """Report no more errors, except while it runs, since its simulated process has ended."""
        self._is_abandoned = True

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Report an error, such as a task that is destroyed while it is pending."""
        if self.is_running() or not self._is_abandoned:
            super().call_exception_handler(context)

    def __del__(self) -> None:
        # A process that has ended had no need to close its loop.
        if self._is_abandoned and not self.is_running():
            self.close()
        super().__del__()


class _LoopState:
    """Numbers the futures of a simulated loop, and knows whether a thread has woken it."""

    def __init__(self) -> None:
        self.is_woken = False
        self._numbers = count(1)

    def new_future(self, loop: Any) -> NumberedFuture:
        return NumberedFuture(next(self._numbers), loop=loop)

    def new_task(self, loop: Any, work: Any, **options: Any) -> NumberedTask:
        return NumberedTask(next(self._numbers), work, loop=loop, **options)


class _SimulatedLoops:
    """The patched methods of event loops. Each gets the ``real`` one that it replaces."""

    def __init__(self, sockets: Sockets) -> None:
        self._sockets = sockets
        self._threads = sockets.threads
        self._loops: WeakKeyDictionary[Any, _LoopState] = WeakKeyDictionary()

    def patch(self, patches: Patches) -> None:
        """Patch all loops, also those that exist already."""
        patches.callback(self._release_all)
        patches.replace(
            asyncio.SelectorEventLoop,
            time=self._time,
            run_forever=self._run_forever,
            call_at=self._call_at,
            create_future=self._create_future,
            create_task=self._create_task,
            getaddrinfo=self._getaddrinfo,
            create_connection=self._create_connection,
            start_tls=self._start_tls,
            add_signal_handler=self._add_signal_handler,
            _write_to_self=self._write_to_self,
        )

    def _adopt(self, loop: Any) -> bool:
        """Simulate a loop that simulated code uses, unless it runs elsewhere. Return if it is."""
        if loop in self._loops:
            return True
        if loop.is_running() or not self._threads.controls(sys._getframe(1)):
            return False
        self._loops[loop] = state = _LoopState()
        if loop.get_task_factory() is None:
            loop.set_task_factory(state.new_task)
        if loop._scheduled:
            _shift_timers(loop, self._threads.monotonic() - real_monotonic())
        return True

    def _release(self, loop: Any) -> None:
        if self._loops.pop(loop).new_task == loop.get_task_factory():
            loop.set_task_factory(None)
        if loop._scheduled:
            _shift_timers(loop, real_monotonic() - self._threads.monotonic())

    def _release_all(self) -> None:
        for loop in list(self._loops):
            self._release(loop)

    def _time(self, real: Any, loop: Any) -> Any:
        """Return the simulated time. The loop's own reads take no step, so equal delays tie."""
        if not self._adopt(loop):
            return real(loop)
        caller = sys._getframe(2)
        is_own = caller.f_globals.get("__package__") in ("asyncio", __package__)
        return float(self._threads.monotonic(None if is_own else caller))

    def _call_at(self, real: Any, loop: Any, when: Any, *arguments: Any, **options: Any) -> Any:
        if isinstance(when, int | float) and self._adopt(loop):
            when = Deadline(when)
        return real(loop, when, *arguments, **options)

    def _run_forever(self, real: Any, loop: Any) -> None:
        __tracebackhide__ = True
        with Patches() as running:
            if self._threads.controls(sys._getframe(1)) and self._adopt(loop):
                running.set(loop._selector, select=partial(self._select, loop))
                # On a clock that is a date, a finer resolution would hide a timer that is due.
                resolution = max(loop._clock_resolution, 2 * ulp(self._threads.monotonic()))
                running.set(loop, _clock_resolution=resolution)
            elif loop in self._loops and not loop.is_running():
                self._release(loop)
            real(loop)

    def _select(self, loop: Any, timeout: float | None) -> list[tuple[SelectorKey, int]]:
        """Wait until the loop is woken, or one of its descriptors is ready.

        As in CPython, a callback that another thread adds with ``call_soon`` does not wake it.
        """
        __tracebackhide__ = True
        state = self._loops[loop]

        def is_woken() -> bool:
            return bool(loop._ready) and (state.is_woken or timeout == 0)

        waking = loop._ssock.fileno()
        keys = (key for key in loop._selector.get_map().values() if key.fd != waking)
        wait = partial(self._sockets.wait_for, timeout=timeout, is_woken=is_woken)
        events = select_keys(keys, wait)
        state.is_woken = False
        return events

    def _write_to_self(self, real: Any, loop: Any) -> None:
        if (state := self._loops.get(loop)) is None:
            real(loop)
        else:
            state.is_woken = True

    def _add_signal_handler(self, real: Any, loop: Any, *arguments: Any, **options: Any) -> None:
        """Simulated code gets no signals."""
        if not self._adopt(loop):
            real(loop, *arguments, **options)

    def _create_future(self, real: Any, loop: Any) -> Any:
        return self._loops[loop].new_future(loop) if self._adopt(loop) else real(loop)

    def _create_task(self, real: Any, loop: Any, coro: Any, **options: Any) -> Any:
        is_simulated = self._adopt(loop)
        task = real(loop, coro, **options)
        if is_simulated:
            self._threads.note_task(task)
        return task

    async def _getaddrinfo(self, real: Any, loop: Any, host: Any, port: Any, **options: Any) -> Any:
        """Resolve a name without a thread, since the simulator's resolver never blocks."""
        if loop not in self._loops:
            return await real(loop, host, port, **options)
        return socket.getaddrinfo(host, port, **options)

    async def _create_connection(
        self,
        real: Any,
        loop: Any,
        protocol_factory: Callable[[], asyncio.Protocol],
        host: Any = None,
        port: Any = None,
        *,
        sock: Any = None,
        **options: Any,
    ) -> Any:
        """Open an in-memory connection, unless the simulator allows a real one."""
        __tracebackhide__ = True
        network = self._sockets.network
        connection = None
        if loop in self._loops:
            connection = network.connect((host, port)) if sock is None else detach(sock)
        if connection is None:
            return await real(loop, protocol_factory, host, port, sock=sock, **options)
        if sock is not None:
            sock.close()
        if options.get("ssl"):
            network.start_tls()
        protocol = protocol_factory()
        transport = MemoryTransport(loop, protocol, connection)
        protocol.connection_made(transport)
        return transport, protocol

    async def _start_tls(
        self, real: Any, loop: Any, transport: Any, *arguments: Any, **options: Any
    ) -> Any:
        """Return the same transport if it is in memory, since that carries plain text."""
        __tracebackhide__ = True
        if not isinstance(transport, MemoryTransport):
            return await real(loop, transport, *arguments, **options)
        self._sockets.network.start_tls()
        return transport


def _shift_timers(loop: Any, seconds: float) -> None:
    move_timers(loop, lambda when: when + seconds)


def defer_timers(loop: Any, seconds: float) -> None:
    """Let no timer of a loop fire within that many seconds."""
    earliest = loop.time() + seconds
    move_timers(loop, lambda when: max(when, earliest))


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


def _patch_uvloop(patches: Patches, uvloop: ModuleType) -> None:
    def instead(stand_in: Any, _real: Any, /, *arguments: Any, **options: Any) -> Any:
        __tracebackhide__ = True
        return stand_in(*arguments, **options)

    stand_ins = uvloop_stand_ins()
    for name in ("run", "install", "new_event_loop"):  # its policy calls the last
        patches.replace(uvloop, **{name: partial(instead, stand_ins[name])})
    patches.set(uvloop, Loop=type("Loop", (), {"__new__": lambda cls: uvloop.new_event_loop()}))


def patch_event_loops(patches: Patches, sockets: Sockets) -> None:
    """Simulate the loops that simulated code uses, and make its new ones deterministic."""
    policy = _policy()
    real_factory = policy._loop_factory

    def new_loop() -> Any:
        is_simulated = sockets.threads.controls(sys._getframe(1))
        return DeterministicEventLoop() if is_simulated else real_factory()

    _SimulatedLoops(sockets).patch(patches)
    patch_ordering(patches, sockets.threads)
    patches.set(policy, _loop_factory=new_loop, _local=type(policy._local)())
    patches.replace(asyncio, set_event_loop_policy=lambda real, policy: None)  # as that of uvloop
    patches.once_imported("uvloop", partial(_patch_uvloop, patches))
