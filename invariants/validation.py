"""Validation of user-defined invariants: they must yield a finite number of strings.

Built-in invariants are not wrapped, to avoid the overhead at every step.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable
from functools import wraps
from inspect import isasyncgenfunction, iscoroutinefunction, isgeneratorfunction
from typing import Any

MAX_EVIDENCE_MESSAGES = 10_000
"""Maximum number of messages per evaluation. An invariant that yields more is assumed to loop."""


class InvalidInvariantError(Exception):
    """A function declared as an invariant does not follow the invariant protocol.

    The message starts with the file and line, and says what is expected.
    """


def find_declaration_error(function: Callable[..., Any], *, yields: bool) -> str | None:
    """Return an error that is detectable without calling the function, or None.

    ``yields`` is true if invariants of its kind yield evidence, and false if they return a bool.
    """
    if iscoroutinefunction(function) or isasyncgenfunction(function):
        return "is async; write def, without async"
    if not yields and isgeneratorfunction(function):
        return "yields; @sometimes returns True where the situation is reached"
    return None


def wrap_with_validation(function: Callable[..., Any], *, has_result: bool) -> Callable[..., Any]:
    """Wrap an invariant so that it raises :class:`InvalidInvariantError` unless it yields strings.

    ``has_result`` is true if its return value is used too, in which case it must be a generator.
    """

    def broken(what: str, line: int | None = None) -> InvalidInvariantError:
        code = function.__code__
        at = f"{code.co_filename}:{line or code.co_firstlineno}"
        return InvalidInvariantError(f"{at}: invariant {function.__name__} {what}")

    def begun(*arguments: Any) -> Any:
        result = function(*arguments)
        fits = isinstance(result, Generator if has_result else Iterable)
        if not fits or isinstance(result, str | bytes):
            raise broken(f"returns {_describe_type(result)}; it yields sentences")
        return result

    def checked(result: Any) -> Generator[str, None, Any]:
        count = 0
        messages = iter(result)
        while True:
            try:
                sentence = next(messages)
            except StopIteration as end:
                return end.value
            line = result.gi_frame.f_lineno if isinstance(result, Generator) else None  # type: ignore[attr-defined]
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
