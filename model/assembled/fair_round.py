"""Runs one unobserved round of the fault-free fair schedule, to warm up an initial state."""

from __future__ import annotations

from typing import TypeVar

from wavetank.model.interface import Model

W = TypeVar("W")


def run_fair_round(model: Model[W], state: W) -> W:
    """Return the state after one round of the model's fair schedule."""
    for action in model.recovery(state):
        if model.why_not(state, action) is None:
            steps = model.transitions(state, action, is_enabled=True)
            for _, transition in steps:
                state = transition.state
    return state
