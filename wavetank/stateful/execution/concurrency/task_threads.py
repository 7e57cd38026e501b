"""Presents a procedure and its clients as threads, which wait for each other's locks."""

from __future__ import annotations

from _thread import get_ident
from collections.abc import Callable
from math import inf
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from wavetank.stateful.execution.rule_run import RuleRun


class TaskThreads:
    """The ``Threads`` of a procedure's run. Only the clients' own code is simulated."""

    def __init__(self, rule_run: RuleRun) -> None:
        self._rule_run = rule_run
        self._real_thread = get_ident()

    def current_thread(self) -> object | None:
        """Return the running task, or None."""
        clients = self._rule_run.running_clients
        return clients.running if clients and get_ident() == self._real_thread else None

    def wait(self, is_ready: Callable[[], object], timeout: float | None = None) -> bool:
        """Let the other tasks run until ``is_ready()`` or the timeout."""
        __tracebackhide__ = True
        clients = self._rule_run.running_clients
        assert clients is not None
        return clients.block(is_ready, inf if timeout is None else timeout)
