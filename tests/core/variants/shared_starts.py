"""Tests that start an equal cluster share its initial state and its warm-up."""

from collections import deque

import pytest

from wavetank.core.runs import run
from wavetank.core.variants import warm_ups
from wavetank.model.assembled.warm_start import WarmStart
from wavetank.model.identity_cache import IdentityKey, memoize_recent_calls

_starts = deque(maxlen=128)
"""Pairs of a key and its state, the last used first. Not all configurations are hashable."""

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


@pytest.fixture(scope="module")
def shared_starts():
    """It lasts to the end of the module, whose tests must not patch the model.

    A defect is allowed, since it calls ``clear_initial_state_cache``. No step count changes,
    because these rounds are neither checked nor counted.
    """
    clear_others = run.rebuild_initial_states

    def clear():
        _starts.clear()
        _run_round.cache_clear()
        clear_others()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(WarmStart, "__call__", _start_once)
        patch.setattr(warm_ups, "run_fair_round", _run_round)
        # Only `clear_initial_state_cache` sees this, as `fresh_initial_states` has the original.
        patch.setattr(run, "rebuild_initial_states", clear)
        yield
