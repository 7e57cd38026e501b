"""An invariant of the user's own is held to what it promises: sentences, and an end to them.

Those that come with wavetank are asked as they are, for they are asked after every step.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable
from functools import wraps
from inspect import isasyncgenfunction, iscoroutinefunction, isgeneratorfunction
from typing import Any

MAX_EVIDENCE_MESSAGES = 10_000
"""Sentences of one invariant about one step at most: one that yields more never ends."""


class InvalidInvariantError(Exception):
    """The function of an invariant does not do what one does.

    The text begins with file and line, and says what would be right.
    """


def find_declaration_error(function: Callable[..., Any], *, yields: bool) -> str | None:
    """What is wrong with the function as it is written; None where that cannot be seen yet.

    ``yields``: whether invariants of its kind yield sentences, or say True.
    """
    if iscoroutinefunction(function) or isasyncgenfunction(function):
        return "is async; write def, without async"
    if not yields and isgeneratorfunction(function):
        return "yields; @sometimes returns True where the situation is reached"
    return None


def wrap_with_validation(function: Callable[..., Any], *, has_result: bool) -> Callable[..., Any]:
    """The same function, which raises :class:`InvalidInvariantError` where it yields no sentences.

    ``has_result``: whether what it returns at its end is used too, so that it must be a generator.
    """

    def broken(what: str, line: int | None = None) -> InvalidInvariantError:
        code = function.__code__
        at = f"{code.co_filename}:{line or code.co_firstlineno}"
        return InvalidInvariantError(f"{at}: invariant {function.__name__} {what}")

    def begun(*arguments: Any) -> Any:
        said = function(*arguments)
        fits = isinstance(said, Generator if has_result else Iterable)
        if not fits or isinstance(said, str | bytes):
            raise broken(f"returns {_describe_type(said)}; it yields sentences")
        return said

    def checked(said: Any) -> Generator[str, None, Any]:
        count = 0
        words = iter(said)
        while True:
            try:
                sentence = next(words)
            except StopIteration as end:
                return end.value
            line = said.gi_frame.f_lineno if isinstance(said, Generator) else None  # type: ignore[attr-defined]
            if not isinstance(sentence, str):
                raise broken(f"yields {sentence!r:.60}; it yields sentences, strings", line)
            count += 1
            if count > MAX_EVIDENCE_MESSAGES:
                raise broken(
                    f"yields more than {MAX_EVIDENCE_MESSAGES} sentences; does it end?", line
                )
            yield sentence

    @wraps(function)
    def check(*arguments: Any) -> Generator[str, None, Any]:
        return checked(begun(*arguments))

    return check


def _describe_type(value: object) -> str:
    return "None" if value is None else f"a {type(value).__name__}"
