"""The state of Raft or etcd as a test gets it: with the time, whose reads are reported.

A wait may skip the seconds of a lease only if nobody looks at them. The user's code can tell one
such second from another by the clock, and by what the lease has left.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from attrs import field, frozen

from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.etcd.lessor import LeaseTimer
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap


def with_watched_time(state: Any, clock: int, on_read: Callable[[], None]) -> Any:
    """Return an equal state that has this ``clock``, and calls back when its time is read."""
    read_clock = _ClockReader(clock, on_read)
    if not isinstance(state, EtcdState):
        return evolve(state, read_clock=read_clock)
    if state.group.clocks:  # the members count their ticks in plain numbers
        on_read()
    for server_id, server in state.servers():
        if server.lessor:
            timers = {k: _WatchedTimer(v.left, v.noted, on_read) for k, v in server.lessor.items()}
            state = state.with_server(server_id, evolve(server, lessor=FrozenMap(timers)))
    return evolve(state, group=evolve(state.group, read_clock=read_clock))


@frozen
class _ClockReader:
    clock: int
    on_read: Callable[[], None]

    def __call__(self) -> int:
        self.on_read()
        return self.clock

    def __reduce__(self) -> tuple[Any, ...]:
        return partial, (int, self())


@frozen(eq=False, repr=False)
class _WatchedTimer(LeaseTimer):
    """A timer that reports reads of ``left``. It poses as ``LeaseTimer``, to equal a plain one."""

    on_read: Callable[[], None] = field(repr=False)

    def __getattribute__(self, name: str) -> Any:
        if name == "left":
            self.on_read()
        return LeaseTimer if name == "__class__" else object.__getattribute__(self, name)

    def __reduce__(self) -> tuple[Any, ...]:
        return LeaseTimer, (self.left, self.noted)

    def __repr__(self) -> str:
        return repr(LeaseTimer(self.left, self.noted))
