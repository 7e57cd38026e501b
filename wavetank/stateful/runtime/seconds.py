"""The lengths of the waits in a user's code, which may be fractions of a second."""

from __future__ import annotations

from math import ceil, inf

PARTS_OF_SECOND = 2**20
"""Times are multiples of one such part, about a microsecond. Floats add them without an error, so
a client that has slept for 0.2 s never measures 0.19999 s.
"""


def is_duration(seconds: object) -> bool:
    """Return whether a value is a finite number, 0 or more."""
    return isinstance(seconds, int | float) and type(seconds) is not bool and 0 <= seconds < inf


def rounded_up(seconds: float) -> float:
    """Return the length of a wait that lasts at least this long. A whole one is an ``int``."""
    parts = ceil(seconds * PARTS_OF_SECOND)
    return parts / PARTS_OF_SECOND if parts % PARTS_OF_SECOND else parts // PARTS_OF_SECOND
