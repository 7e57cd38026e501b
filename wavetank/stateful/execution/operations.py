"""Takes the operations of ``etcdctl``, ``hosts`` and ``workers``, which count against no limit."""

from __future__ import annotations

from functools import partial
from typing import Any

from wavetank.core.runs.run import why_not_enabled
from wavetank.model.interface import Action
from wavetank.search.assumptions.durations import DEFAULT_BOOT_RANGE
from wavetank.stateful.execution.budgets import allow_extra_operation
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.support.pass_warnings import is_plain_test, warn_if_test_passes


def take_extra_operation(execution: Execution[Any], action: Action) -> bool:
    """Take a user operation outside the run's limits. Return whether it was possible."""
    grant = partial(allow_extra_operation, execution.run, type(action).kind())
    granted = execution.with_raised_limit(type(action), grant)
    if why_not_enabled(granted.model, granted.state, action) is not None:
        return False
    execution.run = granted
    execution.advance(action, as_is=True)
    return True


def warn_if_boot_has_no_range(execution: Execution[Any]) -> None:
    """Warn of a boot that the search has not foreseen, and whose time it does not vary."""
    space = execution.setup.assumptions
    if space is not None and space.ranges.boot is None and not is_plain_test(execution.machine):
        least, most, _ = DEFAULT_BOOT_RANGE
        remedy = f'set durations = {{"boot": ({least}, {most})}}'
        warn_if_test_passes(execution.machine, f"hosts always booted in {least} s; {remedy}")
