"""Ends a procedure that uses a clock which the test has replaced, as with freezegun or a mock.

Such a clock does not move with the simulation, so a timeout would never expire, and a test would
pass without having tried it.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any, NoReturn, Self

from wavetank.core.interception.clocks import (
    MONOTONIC_CLOCKS,
    WALL_CLOCKS,
    is_frozen_by_freezegun,
    is_replaced,
)
from wavetank.core.interception.thread_state import real_thread_id
from wavetank.stateful.runtime.callers import NotSimulated, is_called_by_user, users_line

if TYPE_CHECKING:
    from wavetank.stateful.execution.simulated_time import SimulatedTime


class ForeignClockGuard(ExitStack):
    """Wraps each replaced clock, and calls ``stop`` when the user's code uses one."""

    def __init__(self, clock: SimulatedTime, stop: Callable[[BaseException], NoReturn]) -> None:
        super().__init__()
        self._clock = clock
        self._stop = stop
        self._reads = 0
        self._wrappers: list[object] = []
        self._travels = 0
        self._thread = real_thread_id()

    def __enter__(self) -> Self:
        self._travels = len(sys.modules["time_machine"].traveller_stack)  # the last is wavetank's
        self.look()
        return self

    def look(self) -> None:
        """Wrap the clocks that have been replaced since the last look."""
        if is_frozen_by_freezegun():
            self._wrap(sys.modules["freezegun.api"], "get_current_time", "freezegun")
            return
        for traveller in sys.modules["time_machine"].traveller_stack[self._travels :]:
            self._wrap(traveller, "time_ns", "time_machine.travel")
        for name in filter(is_replaced, ("sleep", *WALL_CLOCKS, *MONOTONIC_CLOCKS)):
            self._wrap(time, name, f"a replacement of time.{name}")

    def _wrap(self, owner: Any, name: str, culprit: str) -> None:
        replacement = getattr(owner, name)
        if any(replacement is each for each in self._wrappers):
            return

        def use(*arguments: Any) -> Any:
            __tracebackhide__ = True
            caller = sys._getframe(1)
            began = self._clock.now
            reads = self._reads
            result = replacement(*arguments)
            if name == "sleep":
                is_driven = self._clock.now >= began + arguments[0]
            else:
                is_driven = self._reads > reads or result in (began, self._clock.clock)
            is_own = real_thread_id() == self._thread
            if not is_driven and is_own and is_called_by_user(caller):
                self._stop(
                    NotSimulated(
                        f"{users_line(caller)}the test uses a clock that {culprit} controls, "
                        "and that does not follow simulated time; remove it, since wavetank "
                        "simulates time and datetime itself"
                    )
                )
            return result

        def restore() -> None:
            if getattr(owner, name) is use:  # the procedure may have ended its own patch
                setattr(owner, name, replacement)

        self._wrappers.append(use)
        self.callback(restore)
        setattr(owner, name, use)

    def note_simulated_read(self) -> None:
        """Record a read of the simulated clock, to which a replacement may have passed its call."""
        self._reads += 1
