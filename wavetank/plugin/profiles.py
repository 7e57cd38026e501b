"""Hypothesis profiles that set how long tests run, from a quick check to a long soak.

``quick`` is for a fast check, and ``soak`` for nightly runs. ``ci`` is Hypothesis's own
profile (the same cases every time, no database), which it loads automatically on a CI system.
Select one with ``--hypothesis-profile``. Seeds, databases and all other settings keep Hypothesis's
defaults.
"""

from __future__ import annotations

from hypothesis import HealthCheck, settings

SUPPRESSED_HEALTH_CHECKS = (
    HealthCheck.too_slow,
    HealthCheck.data_too_large,
    HealthCheck.filter_too_much,
)


def register_profiles() -> None:
    """Register ``quick`` and ``soak``. Deadlines are off, since step duration is not under test."""
    settings.register_profile(
        "quick",
        max_examples=30,
        stateful_step_count=40,
        deadline=None,
        print_blob=True,
        suppress_health_check=SUPPRESSED_HEALTH_CHECKS,
    )
    settings.register_profile(
        "soak",
        max_examples=5000,
        stateful_step_count=200,
        deadline=None,
        print_blob=True,
        suppress_health_check=SUPPRESSED_HEALTH_CHECKS,
    )
