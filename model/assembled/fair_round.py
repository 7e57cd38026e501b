"""Runs one unobserved round of the fault-free fair schedule, to warm up an initial state."""

from __future__ import annotations

from typing import Any, TypeVar

from wavetank.model.client.observed import Notified
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.informers import deliver_backlog
from wavetank.model.cluster.process_actions import CatchUp, Receive
from wavetank.model.interface import Action, Model

W = TypeVar("W")


def run_fair_round(model: Model[W], state: W) -> W:
    """Return the state after one round of the model's fair schedule."""
    for action in model.recovery(state):
        if model.why_not(state, action) is None:
            state = _state_after(model, state, action)
    return state


def _state_after(model: Model[Any], state: Any, action: Action) -> Any:
    """Take an enabled action, without a state for each event of a long backlog."""
    is_catch_up = type(action) is CatchUp and type(state) is ControlPlane
    for step, transition in model.transitions(state, action, is_enabled=True):
        state = transition.state
        if is_catch_up and type(step) is Receive and transition.observed:
            seen = transition.observed[0]
            assert isinstance(seen, Notified) and seen.controller is not None
            after = deliver_backlog(state, seen.controller, seen.stream)
            if after is not state:  # a process receives before it works, so it can begin again
                return _state_after(model, after, action)
    return state
