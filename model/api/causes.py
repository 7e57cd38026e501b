"""Validation errors as the API server reports them: field path, reason and message.

Models ``metav1.StatusCause`` and the reasons of ``field.Error``. Paths use JSON field names
(``spec.containers[0].name``).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from difflib import get_close_matches
from typing import Any

import attrs

from wavetank.model.values import frozen

INVALID = "FieldValueInvalid"
REQUIRED = "FieldValueRequired"
DUPLICATE = "FieldValueDuplicate"
NOT_FOUND = "FieldValueNotFound"
NOT_SUPPORTED = "FieldValueNotSupported"
FORBIDDEN = "FieldValueForbidden"
TYPE_INVALID = "FieldValueTypeInvalid"
TOO_LONG = "FieldValueTooLong"
UNKNOWN_FIELD = "UnknownField"
"""The reason for an unknown field under strict decoding. The real API defines none for it."""


@frozen
class Cause:
    """One validation error: the ``field`` path, the ``reason`` and a ``message``."""

    field: str
    reason: str
    message: str


Causes = Iterator[Cause]
"""The errors that a validator yields."""


@frozen
class FeatureGateCause(Cause):
    """An error that a cluster with other feature gates does not report. ``gate`` is the one."""

    gate: str = attrs.field(default="", metadata={"digest": False})


@frozen
class UnknownFieldCause(Cause):
    """An unknown field. ``near``: the known fields that it may misspell, closest first."""

    near: tuple[str, ...] = ()


@frozen
class CelEvaluationCause(Cause):
    """A CEL rule whose evaluation failed."""


def join_field_path(path: str, key: str) -> str:
    """Return the path of the field ``key`` of the object at ``path``."""
    return f"{path}.{key}" if path else key


def describe_json_value(value: Any) -> str:
    """Describe a JSON value briefly, for an error message."""
    if isinstance(value, dict):
        return "an object"
    if isinstance(value, list):
        return "a list"
    if isinstance(value, bool):
        return "true" if value else "false"
    if value is None:
        return "nothing"
    if isinstance(value, int) and abs(value) >= 10**40:
        return "a number of more than 40 digits"
    text = repr(value)
    return text if len(text) <= 80 else f"{text[:60]}... ({len(text)} characters)"


def close_matches(word: str, known: Iterable[str]) -> tuple[str, ...]:
    """Return up to three known words that are close to this one, closest first."""
    by_lowercase = {each.lower(): each for each in known}
    close = get_close_matches(word[:100].lower(), sorted(by_lowercase), n=3, cutoff=0.6)
    return tuple(by_lowercase[each] for each in close)


def did_you_mean(word: str, known: Iterable[str]) -> str:
    """Return a hint such as ``; did you mean 'spec'?``, or "" if no known word is close."""
    if not (close := close_matches(word, known)):
        return ""
    return "; did you mean " + " or ".join(map(repr, close)) + "?"
