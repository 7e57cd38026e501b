"""States with one canonical form behave alike, so a repeated form proves a livelock.

There are two sources of such pairs: a state and its *twin*, the same with other terms, uids,
revisions and times; and two states that random walks, and fair rounds after them, come to. (Among
the latter two can part when pods are deleted whose ages are compared in powers of two, as
``model/cluster/canonical_form.py`` says; those of this seed do not.)
"""

from collections.abc import Iterator
from typing import Any

import pytest

from tests.model.assembled.contract.models import MODELS, random_states
from tests.model.assembled.contract.twins import later, twin_of
from wavetank.core.extensions import invariants_for
from wavetank.invariants.checker import Checker
from wavetank.model.api.times import format_time
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.canonical import FormWithOutline
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Model

pytestmark = pytest.mark.costly

ROUNDS = 12

FEWER = {"kube": 2, "network": 3, "full": 3}
"""Where a round takes ten times as long as one of Raft, fewer states go on."""


@pytest.fixture(params=MODELS)
def model(request: pytest.FixtureRequest) -> Model[Any]:
    return MODELS[request.param]


def fair_rounds(model: Model[Any], state: Any) -> Iterator[Any]:
    for _ in range(ROUNDS):
        yield state
        state = run_fair_round(model, state)


def first_difference(one: tuple[Any, ...], two: tuple[Any, ...]) -> str:
    """Where two shapes differ first, with what stands before it there."""
    at = next((i for i, (a, b) in enumerate(zip(one, two, strict=False)) if a != b), -1)
    return f"at {at}: {one[max(0, at - 12) : at + 3]} and {two[max(0, at - 12) : at + 3]}"


def test_state_and_its_twin_evolve_identically(model: Model[Any]) -> None:
    for state in random_states(model, seed=1, walks=3, every=20 * FEWER.get(model.name, 1)):
        twin = twin_of(model, state)
        pairs = zip(fair_rounds(model, state), fair_rounds(model, twin), strict=True)
        for rounds, (one, two) in enumerate(pairs):
            here, there = model.shape(one), model.shape(two)
            if twin is not state:
                here = tuple(map(later, here))
            assert here == there, f"after {rounds} rounds, {first_difference(here, there)}"


def with_ages(shape, earlier, now):
    """Replace each time that a round has written as text, such as lastUpdateTime, by its age."""
    plane = getattr(now, "plane", now)
    if not isinstance(plane, ControlPlane):
        return shape
    since = getattr(earlier, "plane", earlier).clock
    ages = {format_time(each): plane.clock - each for each in range(since, plane.clock + 1)}
    return tuple(ages.get(each, each) if isinstance(each, str) else each for each in shape)


def test_states_of_one_shape_have_successors_of_one_shape(model: Model[Any]) -> None:
    without_readings = tuple(each for each in invariants_for(model) if not each.all_ghosts)
    checker = Checker.of(model, without_readings)
    follower: dict[Any, tuple[Any, Any]] = {}
    for state in random_states(model, seed=3, walks=6, every=10 * FEWER.get(model.name, 1)):
        before = earlier = None
        for now in fair_rounds(model, state):
            shape = model.shape(now)
            missing = tuple(r.invariant.name for r in checker.reached(now) if r.missing)
            if before is not None:
                successor = with_ages(shape, earlier, now)
                known = follower.setdefault(before, (successor, missing))
                assert known == (successor, missing), first_difference(known[0], successor)
            before = shape
            earlier = now


def test_states_with_one_form_have_one_outline(model: Model[Any]) -> None:
    if not isinstance(model.shape, FormWithOutline):
        pytest.skip("the model has no outline")
    outlines: dict[Any, Any] = {}
    for state in random_states(model, seed=1, walks=2, every=40):
        for now in (*fair_rounds(model, state), *fair_rounds(model, twin_of(model, state))):
            outline = model.shape.outline(now)
            assert outlines.setdefault(model.shape(now), outline) == outline
