"""The time limit of a hunt, as its runs see it.

Judging one plan can take many runs, in the oracle and in the screening. They all go through
``OperatorHunt.run``, which raises :class:`OutOfTimeError`, so none of those need to know the limit.

Shrinking counts only towards the time limit, and ends there. That of a random run's violation gets
the grace period too.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from contextvars import ContextVar

from wavetank.core.context_variables import setting

GRACE_PERIOD_S = 30.0
"""Seconds beyond the limit in which a hunt may screen its samples, or confirm a violation."""

_condition: ContextVar[Callable[[], bool] | None] = ContextVar("time_limit", default=None)


class OutOfTimeError(Exception):
    """A run was not started or not finished, because the hunt must end."""


def time_limit(is_reached: Callable[[], bool] | None) -> AbstractContextManager[None]:
    """Cut the block's runs short once ``is_reached`` returns True. None lifts the limit."""
    return setting(_condition, is_reached)


def is_time_limit_reached() -> bool:
    """Return whether the current run must stop."""
    is_reached = _condition.get()
    return is_reached is not None and is_reached()
