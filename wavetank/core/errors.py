"""Errors for invalid user input: one clear message, exit code 2, and no files written."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from difflib import get_close_matches


class BadInput(Exception):
    """Invalid user input. The message names the file, line or field, and says what is expected."""


class InternalError(BaseException):
    """A bug in wavetank, or a lack of memory. No ``except Exception`` may swallow it."""


class InvariantRaised(Exception):
    """Error for an invariant function that raised. It is not a finding about the step.

    ``__cause__`` is the original exception, or ``InvariantHangs``.
    """


class PoolLostError(Exception):
    """A pool of workers can run no further task. The message says why."""


class WeakPassWarning(UserWarning):
    """A test has passed, but a part of it had no effect or was not checked. The text says which."""


def is_out_of_memory(error: BaseException) -> bool:
    """Return whether an error is a ``MemoryError``, or has been raised from one."""
    return isinstance(error, MemoryError) or isinstance(error.__cause__, MemoryError)


@contextmanager
def errors_at(where: str, *kinds: type[BaseException], advice: str = "") -> Iterator[None]:
    """Raise an error of these ``kinds`` from the block as ``BadInput``: ``where: reason; advice``.

    The reason of an ``OSError`` omits its number and its file, which ``where`` should name.
    """
    try:
        yield
    except kinds as error:
        reason = getattr(error, "strerror", None) or error
        raise BadInput(f"{where}: {reason}" + (f"; {advice}" if advice else "")) from None


MAX_NAME_LENGTH = 100
"""Maximum length of a name in suggestions and messages. Longer names are slow to compare."""


def did_you_mean(word: str, known: Iterable[str]) -> str:
    """Return a suggestion such as ``; did you mean 'raft'?`` for a misspelled word, or "".

    Matching ignores case; suggestions keep their original spelling.
    """
    written = {name.lower(): name for name in sorted(known)}
    if len(word) > MAX_NAME_LENGTH:
        return ""
    close = get_close_matches(word.lower(), written, n=3, cutoff=0.5)
    if not close:
        return ""
    return "; did you mean " + " or ".join(repr(written[name]) for name in close) + "?"


def require_known(noun: str, name: object, known: Collection[str], where: str = "") -> None:
    """Raise ``BadInput`` for an unknown name, with the closest names and all valid ones."""
    if name not in known:
        raise BadInput(
            f"{where and f'{where}: '}unknown {noun} {truncate_name(str(name))!r}"
            f"{did_you_mean(str(name), known)}; choose from: {', '.join(known) or 'none'}"
        )


def truncate_name(name: str) -> str:
    """Truncate a long name so that a message stays within a line or two."""
    return name if len(name) <= MAX_NAME_LENGTH else f"{name[:60]}... ({len(name)} characters)"


def short_repr(value: object) -> str:
    """Return the ``repr`` of a value, truncated for use in a message."""
    return truncate_name(repr(value))
