"""The tests of a module that start an equal cluster share its initial state and its warm-up."""

from collections import deque

import pytest

from wavetank.core.defects import bank
from wavetank.core.variants import warm_ups
from wavetank.model.assembled.warm_start import WarmStart
from wavetank.model.identity_cache import IdentityKey, memoize_recent_calls


@pytest.fixture(scope="module")
def shared_starts():
    """A test may change what a warm-up does with a defect, but in no other way."""
    known = deque(maxlen=64)
    build = WarmStart.__call__
    run_round = memoize_recent_calls(256)(warm_ups.run_fair_round)
    clear_others = bank.clear_initial_state_cache

    def start(self, config):
        key = (self, IdentityKey(self.model()), config)
        for other, state in known:
            if other == key:
                return state
        state = build(self, config)
        known.appendleft((key, state))
        return state

    def clear():
        known.clear()
        run_round.cache_clear()
        clear_others()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(WarmStart, "__call__", start)
        patch.setattr(warm_ups, "run_fair_round", run_round)
        patch.setattr(bank, "clear_initial_state_cache", clear)
        yield
