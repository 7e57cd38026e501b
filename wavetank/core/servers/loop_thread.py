"""Runs an asyncio event loop beside code that blocks."""

from __future__ import annotations

from asyncio import AbstractEventLoop
from collections.abc import Iterator
from contextlib import contextmanager
from threading import Thread


@contextmanager
def running_in_thread(loop: AbstractEventLoop, name: str | None = None) -> Iterator[None]:
    """Run the loop in a thread of this name, and stop it at the end of the block."""
    thread = Thread(target=loop.run_forever, name=name, daemon=True)
    thread.start()
    try:
        yield
    finally:
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
