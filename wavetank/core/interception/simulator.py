"""What the patches ask of the simulator that has installed them."""

from __future__ import annotations

from collections.abc import Callable
from types import FrameType
from typing import TYPE_CHECKING, Any, Protocol

if TYPE_CHECKING:
    from asyncio import Task
    from threading import Thread

    from wavetank.core.interception.connections import BufferedConnection


class Threads(Protocol):
    """The scheduler of the simulated threads.

    ``shortest_poll`` is the least time that a ``select`` or ``poll`` without a result takes.
    """

    shortest_poll: float

    def current_thread(self) -> object | None:
        """Return the simulated thread of the caller, or None if a real thread calls."""

    def controls(self, caller: FrameType) -> bool:
        """Return whether the code in this frame is simulated. Other code gets the real function."""

    def wait(self, is_ready: Callable[[], object], timeout: float | None = None) -> bool:
        """Let others run until ``is_ready()`` or the timeout. Return whether it is ready."""

    def start_thread(self, thread: Thread, on_end: Callable[[], object]) -> None:
        """Run a thread under the scheduler."""

    def monotonic(self, reader: FrameType | None = None) -> float:
        """Return the time of an event loop. Only the read of a ``reader`` moves it by a step."""

    def note_task(self, task: Task[Any]) -> None:
        """Record that the caller has created a task of asyncio."""


class Network(Protocol):
    """The simulated network. Each method raises for what it forbids."""

    def resolve(self, name: str) -> str | None:
        """Return the address of a host, or None to ask the real resolver."""

    def connect(self, address: Any) -> BufferedConnection | None:
        """Return a connection to an address, or None for a real one."""

    def start_tls(self) -> None:
        """Allow a simulated connection to go on in plain text, although its client wants TLS."""
