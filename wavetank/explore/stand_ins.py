"""Placeholders that raise on access, used to detect which parts of a state a step reads.

A step is computed once for the parts that it concerns, and the result is reused wherever those
parts recur, whatever the other parts are. That is sound only if the step does not read the others,
so they are replaced by placeholders (*stand-ins*) that raise when accessed. Every step is checked
this way, so nothing has to be assumed about the rules.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from functools import cache
from typing import Any, NoReturn


class LooksFurther(BaseException):
    """Raised when a step or an invariant accesses a ``part`` that is a placeholder.

    It does not derive from ``Exception``, so that the accessing code does not catch it as its own
    error.
    """

    def __init__(self, part: Any) -> None:
        super().__init__(part)
        self.part = part


class StandIn:
    """An opaque value that can only be passed on or compared with itself. Other uses raise."""

    def __init__(self, part: Hashable) -> None:
        self.part = part

    def __eq__(self, other: object) -> bool:
        return other is self or _looked_at(self)


def _looked_at(stand_in: StandIn, *_: Any) -> NoReturn:
    raise LooksFurther(object.__getattribute__(stand_in, "part"))


_ARITHMETIC = "add sub mul floordiv truediv mod divmod pow lshift rshift and or xor"
_OTHERS = (
    "getattribute hash bool len iter reversed contains getitem call lt le gt ge "
    "index int float neg pos abs invert round str repr format"
)
for _name in (*_OTHERS.split(), *(side + op for op in _ARITHMETIC.split() for side in ("", "r"))):
    setattr(StandIn, f"__{_name}__", _looked_at)
Sequence.register(StandIn)  # otherwise a sequence pattern fails without calling len()


@cache
def stand_in(part: Hashable) -> Any:
    """Return the placeholder for the part with this name."""
    return StandIn(part)


def is_stand_in(value: object) -> bool:
    """Return whether ``value`` is a placeholder, without accessing it."""
    return type(value) is StandIn
