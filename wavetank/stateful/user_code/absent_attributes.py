"""Advice for a name that a class lacks, without taking that name."""

from __future__ import annotations

from typing import NoReturn

from wavetank.core.errors import BadInput


class AttributeIsAbsent(BadInput, AttributeError):
    """The user's code has read an attribute that only another class has."""


class AbsentAttribute:
    """Raises ``advice`` when it is read. ``hasattr`` is false, until the user assigns the name."""

    def __init__(self, advice: str) -> None:
        self._advice = advice

    def __get__(self, instance: object, owner: type | None = None) -> NoReturn:
        raise AttributeIsAbsent(self._advice)
