"""The CPU time that a failed test may spend on finding a fix.

The pytest plugin imports this in every run, so it must not import the simulator.
"""

from __future__ import annotations

import os
from contextlib import AbstractContextManager, suppress
from contextvars import ContextVar

from wavetank.core.context_variables import setting
from wavetank.core.errors import BadInput

DEFAULT_FIX_SECONDS = 60

FIX_SECONDS_VARIABLE = "WAVETANK_FIX_SECONDS"

_SETTINGS: ContextVar[tuple[float | None, float | None]] = ContextVar("fix", default=(None, None))


def parse_fix_seconds(name: str, value: object) -> float | None:
    """Return a setting's seconds, or None if it is unset. Raises ``BadInput``."""
    if value is None or value == "":
        return None
    with suppress(ValueError):
        if (seconds := float(str(value))) >= 0:
            return seconds
    raise BadInput(f"{name}: expected CPU seconds, or 0 to try no fix, found {value!r:.60}")


def fix_settings(forced: float | None, configured: float | None) -> AbstractContextManager[None]:
    """Set the seconds that override a machine's option, and those that it overrides."""
    return setting(_SETTINGS, (forced, configured))


def fix_seconds_given(option: object) -> float:
    """Return the limit, given a machine's option. Raises ``BadInput`` if a setting is invalid."""
    forced, configured = _SETTINGS.get()
    own = parse_fix_seconds("fix_seconds", option)
    inherited = parse_fix_seconds(FIX_SECONDS_VARIABLE, os.environ.get(FIX_SECONDS_VARIABLE))
    settings = (forced, own, configured, inherited, DEFAULT_FIX_SECONDS)
    return next(each for each in settings if each is not None)
