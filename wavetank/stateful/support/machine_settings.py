"""Adapts Hypothesis's settings to a machine, whose runs are slower and larger than it expects."""

from __future__ import annotations

from hypothesis import HealthCheck, settings
from hypothesis._settings import default as stock_settings


def for_machine(chosen: settings) -> settings:
    """Return the settings without health checks, and without Hypothesis's default deadline.

    ``settings(max_examples=10)`` inherits the very object that is Hypothesis's default deadline,
    whereas ``deadline=200`` makes an equal one.
    """
    deadline = None if chosen.deadline is stock_settings.deadline else chosen.deadline
    return settings(chosen, deadline=deadline, suppress_health_check=list(HealthCheck))
