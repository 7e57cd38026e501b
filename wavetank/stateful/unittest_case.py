"""``Machine.TestCase``: its default settings, and a ``runTest`` that starts the runner."""

from __future__ import annotations

from functools import wraps
from typing import TYPE_CHECKING, Any

from hypothesis import HealthCheck, settings
from hypothesis.stateful import RuleBasedStateMachine

from wavetank.stateful.options.machine_options import read_option
from wavetank.stateful.phases.shrinking import without_shrinking
from wavetank.stateful.support.machine_settings import for_machine

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass


def adapt_test_case(machine: MachineClass, case: Any) -> Any:
    """Adapt the class that Hypothesis has made, unless it has returned an adapted one again."""
    if "_defaults" not in vars(case):

        @wraps(case.runTest)  # with the marks by which Hypothesis's tools know their tests
        def run_test(self: Any) -> None:
            from wavetank.stateful.runner import run_machine_test  # a replay needs no search

            run_machine_test(machine, for_machine(self.settings))

        vars(run_test)["wavetank_machine"] = machine
        case._defaults = _default_settings(machine)
        case.settings = _inherited_settings(case) or case._defaults
        case.runTest = run_test
    return case


def _default_settings(machine: MachineClass) -> settings:
    """Return the defaults for the machine's model, except where the active profile differs."""
    stock = settings.get_profile("default")
    ours = without_shrinking(settings(deadline=None, suppress_health_check=list(HealthCheck)))
    if ours.max_examples == stock.max_examples:
        ours = settings(ours, max_examples=read_option(machine, "default_examples"))
    if ours.stateful_step_count == stock.stateful_step_count:
        ours = settings(ours, stateful_step_count=read_option(machine, "default_rules"))
    return ours


def _inherited_settings(case: Any) -> settings | None:
    """Return the settings that a user gave a parent machine, if this Hypothesis inherits them.

    Defaults are not inherited: they depend on the class, and on the profile that is active now.
    """
    for parent in case.__mro__[1:]:
        chosen: settings | None = vars(parent).get("settings")
        is_root = parent is RuleBasedStateMachine.TestCase
        if chosen not in (None, vars(parent).get("_defaults")) and not is_root:
            return chosen
    return None
