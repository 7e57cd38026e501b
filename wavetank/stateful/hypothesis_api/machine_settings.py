"""Adapts Hypothesis's settings to a machine, whose runs are slower and larger than it expects."""

from __future__ import annotations

from functools import wraps
from typing import Any

from hypothesis import HealthCheck, settings, stateful
from hypothesis._settings import default as stock_settings


def for_machine(chosen: settings) -> settings:
    """Return the settings without health checks, and without Hypothesis's default deadline.

    ``settings(max_examples=10)`` inherits the very object that is Hypothesis's default deadline,
    whereas ``deadline=200`` makes an equal one.
    """
    deadline = None if chosen.deadline is stock_settings.deadline else chosen.deadline
    return settings(chosen, deadline=deadline, suppress_health_check=list(HealthCheck))


def adapt_settings_of_subclasses(base: type) -> None:
    """Apply :func:`for_machine` where ``run_state_machine_as_test`` starts a subclass of ``base``.

    That function calls no method of a machine before it has fixed its settings. Without this
    wrapper, ``settings=settings(max_examples=10)`` would fail a correct test for being slow.
    """
    build_test = getattr(stateful, "get_state_machine_test", None)
    if build_test is None:
        return

    @wraps(build_test)
    def build(state_machine_factory: Any, **options: Any) -> Any:
        if isinstance(state_machine_factory, type) and issubclass(state_machine_factory, base):
            machine: Any = state_machine_factory
            options["settings"] = for_machine(options.get("settings") or machine.TestCase.settings)
        return build_test(state_machine_factory, **options)

    stateful.get_state_machine_test = build
