"""Finds for how long a condition that reads the clock keeps its value in an idle cluster.

The condition is evaluated again, in the present state, with a clock that notes what it is
compared with. After ``clock < 40`` at second 25, time may jump by 15 seconds. Sums, differences,
quotients and remainders are followed. After any other arithmetic, time passes second by second.
"""

from __future__ import annotations

import operator
from collections.abc import Callable
from functools import partialmethod
from math import ceil, isfinite
from typing import Any

from attrs import define

from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.evolve import evolve

_COMPARISONS = "lt le eq ne gt ge"
_OTHER_ARITHMETIC = (
    "abs and ceil divmod float floor hash int mul neg pow rdivmod rfloordiv rmod rmul round rpow "
    "rtruediv truediv trunc"
)


def steady_seconds(
    state: Any, evaluate: Callable[[Any], object], limit: int, *, may_use_floats: bool = True
) -> int:
    """Return the seconds, up to ``limit``, after which ``evaluate(state)`` may first differ."""
    if may_use_floats:
        try:
            limit = _watch(_WatchedFloat, state, evaluate, limit)
        except Exception:  # it needs an int; any other error is raised again below
            limit = min(limit, 1)
    return _watch(_WatchedInt, state, evaluate, limit)


def _watch(
    kind: type[_WatchedTime], state: Any, evaluate: Callable[[Any], object], limit: int
) -> int:
    watch = _Watch(limit)
    plane = control_plane_of(state)
    watched = evolve(plane, clock=kind(plane.clock, 1, watch))
    try:
        evaluate(watched if plane is state else evolve(state, plane=watched))
    finally:
        watch.is_over = True
    return watch.seconds


@define
class _Watch:
    """One evaluation, whose result holds for at least ``seconds``."""

    seconds: int
    is_over: bool = False

    def note_change(self, seconds: int) -> None:
        self.seconds = min(self.seconds, seconds)


class _WatchedTime:
    """A number that grows by ``rate`` each second. ``real`` is its present value as a plain int."""

    real: Any = 0
    rate: int
    watch: _Watch

    def __new__(cls, value: int, rate: int, watch: _Watch) -> _WatchedTime:
        time = super().__new__(cls, value)  # type: ignore[call-arg]
        time.real = value.real
        time.rate = rate
        time.watch = watch
        return time

    def __reduce__(self) -> tuple[Any, ...]:
        return int, (self.real,)

    def __bool__(self) -> bool:
        return bool(_compare(self, "__ne__", 0))

    def __add__(self, other: Any) -> Any:
        return _combine(operator.add, self, other)

    __radd__ = __add__

    def __sub__(self, other: Any) -> Any:
        return _combine(operator.sub, self, other)

    def __rsub__(self, other: Any) -> Any:
        return _combine(operator.sub, other, self)

    def __mod__(self, period: Any) -> Any:
        if type(period) is not int or period < 1 or self.rate != 1:
            return _apply(self, "__mod__", period)
        remainder = self.real % period
        self.watch.note_change(period - remainder)
        return type(self)(remainder, 1, self.watch)

    def __floordiv__(self, period: Any) -> Any:
        self % period  # the quotient changes when the remainder wraps around
        return self.real // period


class _WatchedInt(_WatchedTime, int):
    """A watched integer that notices its conversion to a float, as in ``math.sqrt(clock)``."""


class _WatchedFloat(_WatchedTime, float):
    """Notices ``61.0 <= clock``: a float defers only to a right operand that subclasses float."""

    def __index__(self) -> Any:
        return self.real

    def __repr__(self) -> str:
        return repr(self.real)

    def __format__(self, spec: str) -> str:
        return format(self.real, spec)


def _is_running(number: Any) -> bool:
    """Return whether the number follows the clock. One from an earlier evaluation does not."""
    return isinstance(number, _WatchedTime) and not number.watch.is_over


def _rate_of(number: Any) -> int:
    return number.rate if _is_running(number) else 0


def _combine(operation: Callable[[Any, Any], Any], left: Any, right: Any) -> Any:
    """Return a sum or a difference."""
    time = next(filter(_is_running, (left, right)), None)
    if time is not None and all(isinstance(each, int | _WatchedTime) for each in (left, right)):
        rate = operation(_rate_of(left), _rate_of(right))
        return type(time)(operation(left.real, right.real), rate, time.watch)
    if time is not None:
        time.watch.note_change(1)
    return operation(getattr(left, "real", left), getattr(right, "real", right))


def _compare(time: _WatchedTime, name: str, other: Any) -> Any:
    if not isinstance(other, int | float):
        return NotImplemented
    comparison = getattr(operator, name)
    lead = time.real - other.real
    rate = _rate_of(time) - _rate_of(other)
    if rate and isfinite(lead):
        watch = time.watch if _is_running(time) else other.watch  # type: ignore[union-attr]
        meeting = ceil(-lead / rate)
        for seconds in (meeting, meeting + 1):
            if seconds > 0 and comparison(lead + rate * seconds, 0) != comparison(lead, 0):
                watch.note_change(seconds)
    return comparison(lead, 0)


def _apply(time: _WatchedTime, name: str, *others: Any) -> Any:
    """Return the result of an operation that is not followed."""
    if time.rate:
        time.watch.note_change(1)
    return getattr(time.real, name)(*(e.real if isinstance(e, _WatchedTime) else e for e in others))


for _names, _method in ((_COMPARISONS, _compare), (_OTHER_ARITHMETIC, _apply)):
    for _name in _names.split():
        setattr(_WatchedTime, f"__{_name}__", partialmethod(_method, f"__{_name}__"))
