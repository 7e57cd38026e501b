"""The status of a condition, as a test reads it."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from wavetank.model.api.meta import Condition


def is_condition_true(conditions: Iterable[Condition], type: str) -> bool:
    """Return whether the condition of this type is present, and its status is "True"."""
    return any(each.type == type and each.status == "True" for each in conditions)


class ConditionTruthError(TypeError):
    """Code has used a condition, or its status, as a truth value.

    ``if found:`` can mean "is present" or "is True", and either guess could skip an assertion.
    """


class ConditionStatus(str):
    """The status of a condition as text. It has no truth value, since "False" would be true."""

    __slots__ = ()

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        raise ConditionTruthError(
            f'the status of a condition, here "{self}", has no truth value; '
            'compare it, as in `.status == "True"` or `node.status.ready == "True"`, '
            "or write `is_condition_true(conditions, type)`"
        )

    def __eq__(self, other: object) -> bool:
        """Compare as text. Only "True" equals ``True``, and any other status equals ``False``."""
        if type(other) is bool:
            return str.__eq__(self, "True") is other
        return str.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = str.__hash__
