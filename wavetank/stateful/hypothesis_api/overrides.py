"""Stops a test if Hypothesis no longer calls an undocumented method that machines override.

The override would be ignored, and a failing test could pass.
"""

from __future__ import annotations

from typing import NoReturn

import hypothesis
from hypothesis.stateful import RuleBasedStateMachine

from wavetank.core.errors import BadInput

OVERRIDDEN_METHODS = ("setup_state", "_to_test_case", "check_invariants")


def require_overridden_methods() -> None:
    """Raise ``BadInput`` if Hypothesis's base class lacks an overridden method."""
    for name in OVERRIDDEN_METHODS:
        if not hasattr(RuleBasedStateMachine, name):
            reject_hypothesis(name)


def release_class(machine: type) -> None:
    """Remove a class from Hypothesis's cache of rules, which would keep every test's class."""
    getattr(RuleBasedStateMachine, "_setup_state_per_class", {}).pop(machine, None)


def reject_hypothesis(method: str) -> NoReturn:
    """Raise ``BadInput`` because Hypothesis does not call this method."""
    raise BadInput(
        f"Hypothesis {hypothesis.__version__} does not call RuleBasedStateMachine.{method}, "
        "which wavetank overrides, so a failing test could pass; "
        "upgrade wavetank, or install an earlier Hypothesis"
    )
