"""Gives pytest placeholders to compare, if a failed comparison has a password or a Secret's value.

pytest's diff wraps a value, skips its common start, and quotes single characters. No search of the
report would find those pieces.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from wavetank.core.secrets.secret_annotations import REDACTED


def explain_without_values(
    config: pytest.Config, op: str, left: object, right: object, hide: Callable[[str], str]
) -> Any:
    """Return the plugins' explanations for masked operands, or None if they need no mask."""
    masks = _Masks(hide)
    try:
        masked_left = masks.apply(left)
        masked_right = masks.apply(right)
    except Exception:  # a repr that raises, or a container that contains itself
        return []
    if not masks.numbers:
        return None
    explanations = config.hook.pytest_assertrepr_compare(
        config=config, op=op, left=masked_left, right=masked_right
    )
    return explanations or [[f"{masked_left!r} {op} {masked_right!r}"]]


class _Masks:
    """Masks operands. Equal ones get equal placeholders, so the diff shows where they differ."""

    def __init__(self, hide: Callable[[str], str]) -> None:
        self._hide = hide
        self.numbers: dict[str, int] = {}

    def apply(self, value: Any) -> Any:
        if isinstance(value, _Masked):
            return value
        text = repr(value)
        hidden = self._hide(text)
        if hidden == text:
            return value
        if type(value) is dict:
            return {self.apply(key): self._under(key, each) for key, each in value.items()}
        if type(value) in (list, tuple, set, frozenset):
            return type(value)(map(self.apply, value))
        return self._mask(text, hidden)

    def _under(self, key: object, value: Any) -> Any:
        """Mask a value of a dictionary. Only its key may show that it is a password."""
        masked = self.apply(value)
        if masked is not value or not isinstance(value, str | bytes | int):
            return masked
        start = self._hide(f"{{{key!r}: ")
        text = repr(value)
        hidden = self._hide(f"{start}{text}}}").removeprefix(start).removesuffix("}")
        return value if hidden == text else self._mask(text, hidden)

    def _mask(self, text: str, hidden: str) -> _Masked:
        number = self.numbers.setdefault(text, len(self.numbers) + 1)
        return _Masked(hidden.replace(REDACTED, f"{REDACTED}_{number}"), number)


class _Masked:
    """Stands for a value in a report."""

    def __init__(self, text: str, number: int) -> None:
        self._text = text
        self._number = number

    def __repr__(self) -> str:
        return self._text

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Masked) and other._number == self._number

    def __hash__(self) -> int:
        return self._number
