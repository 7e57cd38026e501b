"""Calls the user's conditions: that of ``run_until``, and the preconditions of rules."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from wavetank.invariants.validation import describe_misleading_truth
from wavetank.stateful.pass_warnings import leave_undecided

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

CALLS_USERS_FUNCTIONS = True
"""A condition such as ``attrgetter("ready")`` has no frame, so its errors arise in this module."""


def holds(machine: ModelMachine[Any], condition: Callable[..., object], *arguments: object) -> bool:
    """Call a condition of the user's. The test cannot pass if it was true only by its type."""
    __tracebackhide__ = True
    result = condition(*arguments)
    cause = describe_misleading_truth(condition, result)
    # A precondition may ask whether an attribute of the machine is set, or is not empty.
    if cause and not any(result is each for each in vars(machine).values()):
        leave_undecided(machine, cause)
    return bool(result)
