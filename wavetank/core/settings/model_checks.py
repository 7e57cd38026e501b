"""Whether pytest's settings ask every machine to check the invariants of wavetank's own model.

The pytest plugin imports this in every run, so it must not import the simulator.
"""

from __future__ import annotations

from contextlib import AbstractContextManager
from contextvars import ContextVar

from wavetank.core.context_variables import setting

_SETTINGS: ContextVar[tuple[bool, bool]] = ContextVar("check_model", default=(False, False))


def check_model_settings(*, forced: bool, configured: bool) -> AbstractContextManager[None]:
    """Set the flag that overrides a machine's option, and the setting that the option overrides."""
    return setting(_SETTINGS, (forced, configured))


def check_model_given(option: bool | None) -> bool | None:
    """Return the value that applies to a machine with this option; None if nothing sets one."""
    forced, configured = _SETTINGS.get()
    return True if forced or (configured and option is None) else option
