"""The numbers of states that small configurations can come to are pinned, exactly.

A change that no other test notices, one guard more or one message less, changes these. Where the
change is meant, look whether the new numbers are what it should make of them, and pin them:
``python -m tests.model.assembled.contract.reachable --pin``. A depth-bounded search counts the
states within its bound just as exactly.
"""

import json
from collections import Counter
from itertools import product

import pytest
from attrs import asdict, frozen

from tests.model.assembled.contract.reachable import (
    PINNED,
    SMALL,
    ExplorationStats,
    SmallConfig,
    explore,
)
from wavetank.model.interface import Action, Component, Model, Rule, Transition


@pytest.mark.costly
@pytest.mark.parametrize("name", SMALL)
def test_a_small_configuration_has_as_many_states_as_pinned(name: str) -> None:
    assert asdict(explore(SMALL[name])) == json.loads(PINNED.read_text())[name]


def test_every_model_has_two_small_configs_and_no_pin_is_stale() -> None:
    counts = Counter(small.model.name for small in SMALL.values())
    assert set(counts) == {"raft", "etcd", "kube", "full"}
    assert min(counts.values()) >= 2
    assert set(json.loads(PINNED.read_text())) == set(SMALL)


@frozen
class Turn(Action):
    wheel: int


TURNS = (3, 4, 5)
LOCK: Model[tuple[int, ...]] = Model(
    name="lock",
    config=type(None),
    start=lambda config: (0, 0, 0),
    rules=(
        Rule(
            Turn,
            lambda wheels, turn: Transition(
                tuple((at + (i == turn.wheel)) % TURNS[i] for i, at in enumerate(wheels))
            ),
            lambda wheels: (range(3),),
        ),
    ),
    components=(Component("lock", lambda wheels: wheels),),
    recovery=lambda wheels: (),
)
"""A custom model: three wheels, with three, four and five places."""


def test_custom_model_states_are_counted() -> None:
    every = list(product(*map(range, TURNS)))
    assert explore(SmallConfig(LOCK, None)) == ExplorationStats(
        len(every), 3 * len(every), 2 + 3 + 4, True
    )
    near = sum(sum(wheels) <= 2 for wheels in every)
    nearer = sum(sum(wheels) <= 1 for wheels in every)
    assert explore(SmallConfig(LOCK, None, depth=2)) == ExplorationStats(near, 3 * nearer, 2, False)
