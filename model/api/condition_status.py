"""The status of a condition, as a test reads it."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, ClassVar, NoReturn

if TYPE_CHECKING:
    from wavetank.model.api.meta import Condition


def is_condition_true(conditions: Iterable[Condition], type: str) -> bool:
    """Return whether the condition of this type is present, and its status is "True"."""
    return any(each.type == type and each.status == "True" for each in conditions)


class ConditionTruthError(TypeError):
    """Code has used a condition, or its status, as a truth value.

    ``if found:`` can mean "is present" or "is True", and either guess could skip an assertion.
    """

    latest: ClassVar[ConditionTruthError | None] = None
    """The last one raised. It serves only :class:`TruthErrorGuard`."""


def refuse_truth_value(subject: str, advice: str) -> NoReturn:
    """Raise :class:`ConditionTruthError`."""
    __tracebackhide__ = True
    ConditionTruthError.latest = ConditionTruthError(f"{subject} has no truth value; {advice}")
    raise ConditionTruthError.latest


class TruthErrorGuard:
    """Raises a block's :class:`ConditionTruthError` at its end, even if a handler has caught it."""

    __slots__ = ("_earlier",)

    def __enter__(self) -> None:
        self._earlier = ConditionTruthError.latest

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        __tracebackhide__ = True
        latest = ConditionTruthError.latest
        if latest is None or latest is self._earlier or not isinstance(error, Exception | None):
            return
        while error is not None and error is not latest:
            error = error.__cause__
        if error is None:  # the block reports neither it nor an error that wraps it
            raise latest


class ConditionStatus(str):
    """The status of a condition as text. It has no truth value, since "False" would be true."""

    __slots__ = ()

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        refuse_truth_value(
            f'the status of a condition, here "{self}",',
            'compare it, as in `.status == "True"` or `node.status.ready == "True"`, '
            "or write `is_condition_true(conditions, type)`",
        )

    def __eq__(self, other: object) -> bool:
        """Compare as text. Only "True" equals ``True``, and any other status equals ``False``."""
        if type(other) is bool:
            return str.__eq__(self, "True") is other
        return str.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = str.__hash__
