"""Hypothesis profiles that set how long tests run, from a quick check to a long soak.

``quick`` is for a fast check, and ``soak`` for nightly runs. ``ci`` is Hypothesis's own
profile (the same cases every time, no database), which it loads automatically on a CI system.
Select one with ``--hypothesis-profile``. Seeds, databases and all other settings keep Hypothesis's
defaults. A project's own profile of the same name takes precedence.
"""

from __future__ import annotations

from hypothesis import HealthCheck, settings
from hypothesis.errors import InvalidArgument

SUPPRESSED_HEALTH_CHECKS = (
    HealthCheck.too_slow,
    HealthCheck.data_too_large,
    HealthCheck.filter_too_much,
)

EXAMPLES_AND_STEPS_BY_PROFILE = {"quick": (10, 10), "soak": (5000, 200)}


def register_profiles() -> None:
    """Register ``quick`` and ``soak``, unless they exist. Step duration is not under test."""
    for name, (runs, rules) in EXAMPLES_AND_STEPS_BY_PROFILE.items():
        try:
            settings.get_profile(name)
        except InvalidArgument:
            settings.register_profile(
                name,
                max_examples=runs,
                stateful_step_count=rules,
                deadline=None,
                print_blob=True,
                suppress_health_check=SUPPRESSED_HEALTH_CHECKS,
            )
