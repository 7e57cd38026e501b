"""Tests that start an equal cluster share its warm-up, as the runs of one machine do."""

from functools import lru_cache

import pytest

from wavetank.core.runs.run import clear_initial_state_cache
from wavetank.core.variants.warm_ups import WarmUps
from wavetank.model.identity_cache import IdentityKey


@lru_cache(maxsize=4)
def _warm_ups_of(model):
    return WarmUps(model.it)


def _clear_caches():
    _warm_ups_of.cache_clear()
    clear_initial_state_cache()


@pytest.fixture(autouse=True)
def shared_warm_ups(monkeypatch):
    """A test may change the model's code with a defect, which drops them, but in no other way."""
    monkeypatch.setattr("wavetank.core.variants.warm_ups.MAX_WARM_UPS", 32)
    monkeypatch.setattr("wavetank.core.defects.bank.clear_initial_state_cache", _clear_caches)
    monkeypatch.setattr(
        "wavetank.stateful.options.assumptions.WarmUps",
        lambda model: _warm_ups_of(IdentityKey(model)),
    )
