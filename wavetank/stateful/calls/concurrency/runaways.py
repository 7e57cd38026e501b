"""The limits of one run of a procedure, which end code that would go on until memory is full."""

from __future__ import annotations

from enum import Enum


class Limit(Enum):
    """The ``most`` that a run may have of something. ``what`` follows that number in a message."""

    LIVE_THREADS = 500, "threads at once"
    THREADS = 5_000, "threads"
    TASKS = 20_000, "tasks of asyncio"
    WAITS = 50_000, "waits without a call"
    FRAMES = 400, "nested function calls"
    UNREAD_BYTES = 100_000_000, "unread bytes in one connection"

    def __init__(self, most: int, what: str) -> None:
        self.most = most
        self.what = what

    def describe(self) -> str:
        """Return the words that follow the name of the task that has exceeded it."""
        return f"has more than {self.most:,} {self.what}, the limit of a run; does this ever end?"
