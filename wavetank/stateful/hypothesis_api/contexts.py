"""Runs the user's code outside Hypothesis's search, but inside a Hypothesis test."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Future
from contextlib import AbstractContextManager
from inspect import getclosurevars, isfunction
from typing import Any

from hypothesis import HealthCheck, Phase, control, given, settings
from hypothesis import strategies as st
from hypothesis._settings import default_variable, local_settings
from hypothesis.control import current_build_context, currently_in_test_context
from hypothesis.reporting import reporter

from wavetank.stateful.hypothesis_api.overhead import (
    skip_random_registration,
    skip_wavetank_constant_scan,
    with_present_statistics,
    without_statistics,
)

DrawFunction = Callable[[st.SearchStrategy[Any]], Any]


def run_in_hypothesis_test[T](work: Callable[[], T], wanted: settings | None = None) -> T:
    """Call ``work`` inside a Hypothesis test, where rules may use ``note`` and ``assume``.

    ``wanted`` are the settings that ``work`` sees as the current ones.
    """
    if currently_in_test_context():
        return work()
    outcome: Future[T] = Future()
    statistics_of_caller = with_present_statistics()

    @settings(
        max_examples=1,
        database=None,
        deadline=None,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
    )
    @given(st.none())
    def run_once(_: None) -> None:
        try:
            with local_settings(wanted or settings()), statistics_of_caller:
                outcome.set_result(work())
        except BaseException as error:  # Hypothesis would run it again
            outcome.set_exception(error)

    skip_random_registration()
    skip_wavetank_constant_scan()
    with without_statistics():
        run_once()
    return outcome.result(timeout=0)


def outside_hypothesis_test() -> AbstractContextManager[object]:
    """Let the block start a Hypothesis test, although one is running."""
    return control._current_build_context.with_value(None)


def present_hypothesis_test() -> Callable[[], None]:
    """Return what makes the running test, which is thread-local, that of another thread too."""
    variables = (control._current_build_context, reporter, default_variable)
    values: list[tuple[Any, object]] = [(each, each.value) for each in variables]

    def enter() -> None:
        for variable, value in values:
            variable.value = value

    return enter


def hypothesis_test_function() -> Any:
    """Return the function with ``@given`` that Hypothesis is running, or None."""
    context = current_build_context() if currently_in_test_context() else None
    return getattr(context, "wrapped_test", None)


def machine_factory_of_test() -> Any:
    """Return the class or function that Hypothesis is running as a state machine, or None."""
    handle = getattr(hypothesis_test_function(), "hypothesis", None)
    test = getattr(handle, "inner_test", None)
    names = getclosurevars(test).nonlocals if isfunction(test) else {}
    return names.get("state_machine_factory")
