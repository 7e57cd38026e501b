"""Tests that start an equal cluster share its initial state and its warm-up.

A warm-up has no faults and no user operations, so it is also shared if only their limits differ.
"""

from collections import deque

import pytest

from wavetank.core.runs import run
from wavetank.core.variants import warm_ups
from wavetank.core.variants.restrictions import with_cluster_config
from wavetank.model.assembled.warm_start import WarmStart, warms_up_by_own_rounds
from wavetank.model.evolve import evolve
from wavetank.model.faults import Faults
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import IdentityKey, memoize_recent_calls

_starts = deque(maxlen=128)
"""Pairs of a key and its state, the last used first. Not all configurations are hashable."""

_starts_without_limits = deque(maxlen=128)

_counterparts = deque(maxlen=64)
"""Pairs of a state of a warm-up and the same state without limits, the newest first."""

_NO_LIMITS = {
    "faults": FrozenMap(),
    "excluded_faults": (),
    "user_operations": (),
    "max_user_operations": 0,
    "rare_user_operations": False,
}

_build_start = WarmStart.__call__
_run_round = memoize_recent_calls(1024)(warm_ups.run_fair_round)


def _start_once(self, config):
    key = (self, IdentityKey(self.model()), config)
    for position, (other, known) in enumerate(_starts):
        if other == key:
            del _starts[position]
            state = known
            break
    else:
        state = _build_start(self, config)
    _starts.appendleft((key, state))
    return state


def _limits_of(state):
    plane = getattr(state, "plane", state)
    return plane.faults, plane.user_operations_left


def _with_limits(state, config, faults, operations):
    if hasattr(state, "plane"):
        plane = _with_limits(state.plane, config.kube, faults, operations)
        return evolve(state, config=config, plane=plane)
    return evolve(state, config=config, faults=faults, user_operations_left=operations)


def _without_limits(state):
    """Return the shared counterpart of an initial state or of a later round's, or None."""
    for known, counterpart in _counterparts:
        if known is state:
            return counterpart
    if not any(known is state for _, known in _starts):
        return None
    config = with_cluster_config(state.config, **_NO_LIMITS)
    start = _with_limits(state, config, Faults(FrozenMap()), 0)
    for known in _starts_without_limits:
        if known.config == config and known == start:
            return known
    _starts_without_limits.appendleft(start)
    return start


def _run_round_once(model, state):
    before = _without_limits(state) if warms_up_by_own_rounds(model, [state]) else None
    if before is None or _limits_of(after := _run_round(model, before)) != _limits_of(before):
        return _run_round(model, state)
    result = _with_limits(after, state.config, *_limits_of(state))
    _counterparts.appendleft((result, after))
    return result


@pytest.fixture(scope="module")
def shared_starts():
    """It lasts to the end of the module, whose tests must not patch the model.

    A defect is allowed, since it calls ``clear_initial_state_cache``. No step count changes,
    because these rounds are neither checked nor counted.
    """
    clear_others = run.rebuild_initial_states

    def clear():
        _starts.clear()
        _starts_without_limits.clear()
        _counterparts.clear()
        _run_round.cache_clear()
        clear_others()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(WarmStart, "__call__", _start_once)
        patch.setattr(warm_ups, "run_fair_round", _run_round_once)
        # Only `clear_initial_state_cache` sees this, as `fresh_initial_states` has the original.
        patch.setattr(run, "rebuild_initial_states", clear)
        yield
