"""Disturbances, which are faults and user operations, and whether a replay still has any."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from wavetank.core.variants.restrictions import USER_OPERATIONS
from wavetank.model.interface import Action, Model

NO_STEP_POSSIBLE = "it tests nothing, because none of its steps can be taken now"

_OPERATIONS = frozenset(USER_OPERATIONS.values())


def is_disturbance(layer: Model[Any], action: Action) -> bool:
    """Return whether an action is a fault or a user operation."""
    rule = layer.rule_of(action)
    return (rule is not None and bool(rule.fault)) or type(action).kind() in _OPERATIONS


def why_nothing_is_tested(
    layer: Model[Any], saved: Sequence[Action], taken: Sequence[Action]
) -> str | None:
    """Return why a replay that took ``taken`` for the ``saved`` actions proves nothing, or None."""
    lost = [each for each in saved if is_disturbance(layer, each)]
    if lost and not any(is_disturbance(layer, each) for each in taken):
        return (
            "it tests nothing, because none of its faults and user operations has an effect now "
            f"(the first was: {lost[0].sentence()})"
        )
    return NO_STEP_POSSIBLE if saved and not taken else None
