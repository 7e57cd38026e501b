"""Hypothesis profiles that set how long tests run, from a quick check to a long soak.

``quick`` is for a fast check, and ``soak`` for nightly runs. ``ci`` is Hypothesis's own
profile (the same cases every time, no database), which it loads automatically on a CI system.
Select one with ``--hypothesis-profile``. ``soak`` draws new cases even on a CI system. Other
settings are inherited. A project's own profile of the same name takes precedence.
"""

from __future__ import annotations

from typing import Any

from hypothesis import HealthCheck, settings
from hypothesis.errors import InvalidArgument

SUPPRESSED_HEALTH_CHECKS = (
    HealthCheck.too_slow,
    HealthCheck.data_too_large,
    HealthCheck.filter_too_much,
)

SETTINGS_BY_PROFILE: dict[str, dict[str, Any]] = {
    "quick": {"max_examples": 10, "stateful_step_count": 10},
    "soak": {"max_examples": 5000, "stateful_step_count": 200, "derandomize": False},
}


def register_profiles() -> None:
    """Register ``quick`` and ``soak``, unless they exist. Step duration is not under test."""
    for name, own_settings in SETTINGS_BY_PROFILE.items():
        try:
            settings.get_profile(name)
        except InvalidArgument:
            settings.register_profile(
                name,
                **own_settings,
                deadline=None,
                print_blob=True,
                suppress_health_check=SUPPRESSED_HEALTH_CHECKS,
            )
