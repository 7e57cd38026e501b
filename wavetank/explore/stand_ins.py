"""Parts of a world that nobody may look at, so that it shows what a step depends on.

A step is made once for the parts that it is about, and then taken as made wherever the same come up
again, whatever the others are. That is right only if it does not look at the others: they are
replaced by stand-ins that raise when it does. Checked so with every single step, nothing about the
rules needs to be believed.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from functools import cache
from typing import Any, NoReturn


class LooksFurther(BaseException):
    """A step or an invariant has looked at the ``part`` that it was thought not to depend on.

    It is no ``Exception``, which whoever looks might take for an error of his own.
    """

    def __init__(self, part: Any) -> None:
        super().__init__(part)
        self.part = part


class StandIn:
    """It can be handed on, and is itself. Whoever does anything else with it looks further."""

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
Sequence.register(StandIn)  # else a sequence pattern fails without asking for the length


@cache
def stand_in(part: Hashable) -> Any:
    """That for the part of this name."""
    return StandIn(part)


def is_stand_in(value: object) -> bool:
    """Found out without a look at it."""
    return type(value) is StandIn
