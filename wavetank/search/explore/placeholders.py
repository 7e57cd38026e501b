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


class PlaceholderAccessed(BaseException):
    """Raised when a step or an invariant accesses a ``part`` that is a placeholder.

    It does not derive from ``Exception``, so that the accessing code does not catch it as its own
    error.
    """

    def __init__(self, part: Any) -> None:
        super().__init__(part)
        self.part = part


class UnreadPartPlaceholder:
    """An opaque value that can only be passed on or compared with itself. Other uses raise."""

    def __init__(self, part: Hashable) -> None:
        self.part = part

    def __eq__(self, other: object) -> bool:
        return other is self or _raise_accessed(self)


def _raise_accessed(placeholder: UnreadPartPlaceholder, *_: Any) -> NoReturn:
    raise PlaceholderAccessed(object.__getattribute__(placeholder, "part"))


_ARITHMETIC_METHODS = "add sub mul floordiv truediv mod divmod pow lshift rshift and or xor"
_OTHER_METHODS = (
    "getattribute hash bool len iter reversed contains getitem call lt le gt ge "
    "index int float neg pos abs invert round str repr format"
)
for _name in (
    *_OTHER_METHODS.split(),
    *(side + op for op in _ARITHMETIC_METHODS.split() for side in ("", "r")),
):
    setattr(UnreadPartPlaceholder, f"__{_name}__", _raise_accessed)
Sequence.register(UnreadPartPlaceholder)  # otherwise a sequence pattern fails without calling len()


@cache
def placeholder_for(part: Hashable) -> Any:
    """Return the placeholder for the part with this name."""
    return UnreadPartPlaceholder(part)


def is_placeholder(value: object) -> bool:
    """Return whether ``value`` is a placeholder, without accessing it."""
    return type(value) is UnreadPartPlaceholder
