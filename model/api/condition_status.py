"""The status of a condition, as a test reads it."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from wavetank.model.api.meta import Condition


def is_condition_true(conditions: Iterable[Condition], type: str) -> bool:
    """Return whether the condition of this type is present, and its status is "True"."""
    return any(each.type == type and each.status == "True" for each in conditions)


class ConditionStatus(str):
    """The status of a condition as text. Its truth value is deprecated: only "True" is true."""

    __slots__ = ()

    def __bool__(self) -> bool:
        return str.__eq__(self, "True")

    def __eq__(self, other: object) -> bool:
        """Compare as text, or with a Boolean as a truth value."""
        return bool(self) is other if type(other) is bool else str.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = str.__hash__
