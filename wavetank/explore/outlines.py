"""Values with no more of their fields than an invariant has ever read.

Many members differ only in what one invariant does not read, and to it they are the same. What it
reads is not declared but learned: an outline has nothing at first, raises when a field is missed,
and has that field from then on.
"""

from __future__ import annotations

from collections.abc import Hashable
from functools import cache
from typing import Any, NoReturn

import attrs

from wavetank.explore.fingerprints import Numbers

Read = dict[str, "Read"]
"""The fields that are read of a value, and what is of each."""

WHOLE = ""
"""Among them when the value itself is compared, hashed or copied."""


class ReadsMore(BaseException):
    """An outline has lacked something; those that are made from now on have it."""


class Outlines:
    """Numbers for outlines; ``values`` has them. Values of the classes ``opened`` are outlined."""

    def __init__(self, opened: frozenset[type]) -> None:
        self.read: Read = {}
        self.opened = opened
        self.values: list[Any] = []
        self._numbers = Numbers[Hashable]()

    def __call__(self, value: Any) -> int:
        """The number of the outline of ``value``, by what is known to be read."""
        number = self._numbers(self._form(value, self.read))
        if number == len(self.values):
            self.values.append(self._outline(value, self.read))
        return number

    def _form(self, value: Any, read: Read) -> Any:
        if type(value) not in self.opened or WHOLE in read:
            return value
        return type(value), *[self._form(getattr(value, name), read[name]) for name in read]

    def _outline(self, value: Any, read: Read) -> Any:
        if type(value) not in self.opened or WHOLE in read:
            return value
        outline = object.__new__(_class_of_outlines(value.__class__))
        object.__setattr__(outline, "_read", read)
        for name, inner in read.items():
            object.__setattr__(outline, name, self._outline(getattr(value, name), inner))
        return outline


@cache
def _class_of_outlines(kind: Any) -> Any:
    def miss(outline: Any, name: str) -> NoReturn:
        outline._read.setdefault(name if name in attrs.fields_dict(kind) else WHOLE, {})
        raise ReadsMore

    def whole(outline: Any, *_: Any) -> NoReturn:
        miss(outline, WHOLE)

    of_all = dict.fromkeys(("__eq__", "__ne__", "__hash__"), whole)
    return type(
        kind.__name__, (kind,), {**of_all, "__getattr__": miss, "__dict__": property(whole)}
    )
