"""Random walks keep to their limit on stored states."""

from itertools import islice
from random import Random

import pytest

from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.walks.multi_config_walk import MultiConfigWalk


def stored_states(limit):
    walk = MultiConfigWalk(Checker.of(KUBE, ()), (KUBE.config(),), Random(1), kept_states=limit)
    assert len(list(islice(walk, 25))) == 25
    return sum(pool.size() for _, pool in walk._pools)


@pytest.mark.costly
def test_a_limit_evicts_states():
    assert stored_states(10) < stored_states(None) / 2
