"""No API write is made inside a step of which only the ends are seen."""

from __future__ import annotations

from collections.abc import Iterator
from random import Random
from typing import Any

import pytest

from wavetank.drivers.decode import STEP_BYTES, ActionTable
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.world import Action, Model, Transition
from wavetank.model.worlds.full import FULL
from wavetank.model.worlds.kube import KUBE


def small_steps(
    layer: Model[Any], seed: int, draws: int
) -> Iterator[tuple[Any, Action, Transition[Any]]]:
    """The small steps of a random walk and of a fair round after it, each with the world before."""
    random, world = Random(seed), layer.start(layer.config())
    menu = ActionTable.of(
        layer, {rule.name: rule.weight for rule in layer.rules if rule.allowed(world)}
    )

    def chosen() -> Iterator[Action]:
        for _ in range(draws):
            picked = menu.pick(
                world, random.getrandbits(8 * STEP_BYTES).to_bytes(STEP_BYTES, "big")
            )
            if picked is not None and layer.why_not(world, picked[1]) is None:
                yield picked[1]
        for _ in range(3):
            yield from layer.calm(world)

    for action in chosen():
        if layer.why_not(world, action) is None:
            for small, moved in layer.transitions(world, action):
                yield world, small, moved
                world = moved.world


@pytest.mark.parametrize("seed", [1, 2, 3])
@pytest.mark.parametrize("layer", [KUBE, FULL], ids=["kube", "full"])
def test_a_step_makes_one_write_and_brings_it(layer: Model[Any], seed: int) -> None:
    writes, hidden = 0, []
    for before, small, moved in small_steps(layer, seed, draws=1500):
        here = [each for each in moved.observed if isinstance(each, ApiEvent)]
        was = before.store if layer is KUBE else before.plane.store
        now = moved.world.store if layer is KUBE else moved.world.plane.store
        revisions = now.revision - was.revision
        writes += revisions
        if revisions > 1 or len(here) != revisions:
            hidden.append((small.sentence(), revisions, len(here)))
    assert writes > 20
    assert hidden == []
