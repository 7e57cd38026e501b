"""Disturbances, which are faults and user operations, and whether a replay still has any."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from wavetank.core.variants.restrictions import OPERATION_NAMES
from wavetank.model.interface import Action, Model

NO_STEP_POSSIBLE_MESSAGE = "it tests nothing, because none of its steps can be taken now"


def is_disturbance(model: Model[Any], action: Action) -> bool:
    """Return whether an action is a fault or a user operation."""
    rule = model.rule_of(action)
    if rule is not None and rule.fault:
        return True
    if type(action).kind() not in OPERATION_NAMES:
        return False
    return not type(action).__module__.startswith("wavetank.model.raft.")  # it has an "apply" too


def why_nothing_is_tested(
    model: Model[Any], saved: Sequence[Action], taken: Sequence[Action]
) -> str | None:
    """Return why a replay that took ``taken`` for the ``saved`` actions proves nothing, or None."""
    lost = [each for each in saved if is_disturbance(model, each)]
    if lost and not any(is_disturbance(model, each) for each in taken):
        return (
            "it tests nothing, because none of its faults and user operations has an effect now "
            f"(the first was: {lost[0].sentence()})"
        )
    return NO_STEP_POSSIBLE_MESSAGE if saved and not taken else None
