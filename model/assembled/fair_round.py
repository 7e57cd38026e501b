"""Runs one unobserved round of the fault-free fair schedule, to warm up an initial state."""

from __future__ import annotations

from typing import Any, cast

from wavetank.model.assembled.proxy_turns import ProxyTurn
from wavetank.model.client.observed import Notified
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.informers import deliver_backlog
from wavetank.model.cluster.process_actions import CatchUp, Receive, Reconcile
from wavetank.model.cluster.servers import ServerReceives, can_catch_up_with_etcd
from wavetank.model.interface import Action, Model
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX

MIN_NODES_TO_SHARE = 8
"""Number of nodes from which a kube-proxy repeats the turn of the previous one."""


def run_fair_round[W](model: Model[W], state: W) -> W:
    """Return the state after one round of the model's fair schedule."""
    last: ProxyTurn | None = None
    plane: Any = state
    proxies = _proxies_that_share_turns(plane)
    for action in model.recovery(state):
        if model.why_not(plane, action) is not None:
            continue
        if type(action) is CatchUp and action.process in proxies:
            plane, last = _take_proxy_turn(model, plane, action, last)
        else:
            plane = _state_after(model, plane, action, [])
    return cast("W", plane)


def _proxies_that_share_turns(state: Any) -> set[str]:
    if type(state) is not ControlPlane or len(state.nodes) < MIN_NODES_TO_SHARE:
        return set()
    if state.etcd is not None or state.config.simulates_cascades or state.config.real_components:
        return set()
    return {KUBE_PROXY_PREFIX + node for node in state.nodes}


def _take_proxy_turn(
    model: Model[Any], plane: ControlPlane, turn: CatchUp, last: ProxyTurn | None
) -> tuple[ControlPlane, ProxyTurn]:
    """Return the state after a kube-proxy's turn, and the turn that the next proxy may repeat."""
    receive = ServerReceives(plane.connections[turn.process])
    while can_catch_up_with_etcd(plane, receive.server):
        plane = model.step(plane, receive).state
    if last is not None and (after := last.repeat(plane, turn.process)) is not None:
        return after, last
    keys: list[str] = []
    after = _state_after(model, plane, turn, keys)
    return after, ProxyTurn(turn.process, keys, plane, after)


def _state_after(model: Model[Any], state: Any, action: Action, keys: list[str]) -> Any:
    """Take an enabled action, without a state for each event of a long backlog.

    The keys that it reconciles are added to ``keys``.
    """
    is_catch_up = type(action) is CatchUp and type(state) is ControlPlane
    for step, transition in model.transitions(state, action, is_enabled=True):
        state = transition.state
        if type(step) is Reconcile:
            keys.append(step.key)
        if is_catch_up and type(step) is Receive and transition.observed:
            seen = transition.observed[0]
            assert isinstance(seen, Notified) and seen.controller is not None
            after = deliver_backlog(state, seen.controller, seen.stream)
            if after is not state:  # a process receives before it works, so it can begin again
                return _state_after(model, after, action, keys)
    return state
