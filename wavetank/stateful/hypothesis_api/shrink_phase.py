"""Switches Hypothesis's shrink phase off, since ``explanation/shrinking.py`` takes its place."""

from __future__ import annotations

from typing import Any

from hypothesis import Phase, settings
from hypothesis.control import current_build_context, currently_in_test_context

_suspended_phases: dict[int, Any] = {}
"""The phases that :func:`stop_hypothesis_shrinking` has to restore, by the ID of their settings."""


def without_shrinking(wanted: settings) -> settings:
    """Return the settings without Hypothesis's shrink and explain phases."""
    left_out = (Phase.shrink, Phase.explain)
    return settings(wanted, phases=[phase for phase in wanted.phases if phase not in left_out])


def stop_hypothesis_shrinking() -> bool:
    """Keep Hypothesis from shrinking a failure again. Return whether this is its final run.

    Users' own settings include the shrink phase, which would take minutes and gain nothing. It is
    removed from the running test's settings at the first failure, and restored in the final run.
    Hypothesis has no public way to do that; without its private attribute, failing is just slower.
    """
    if not currently_in_test_context():
        return True
    active: Any = settings.default
    is_final = bool(getattr(current_build_context(), "is_final", False))
    if is_final and id(active) in _suspended_phases:
        vars(active)["_phases"] = _suspended_phases.pop(id(active))
    elif not is_final and Phase.shrink in active.phases and "_phases" in vars(active):
        _suspended_phases[id(active)] = active.phases
        vars(active)["_phases"] = without_shrinking(active).phases
    return is_final
