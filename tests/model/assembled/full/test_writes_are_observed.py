"""No API write is made inside a step of which only the ends are seen."""

from __future__ import annotations

from collections.abc import Iterator
from random import Random
from typing import Any

import pytest

from wavetank.model.assembled.full import FULL
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action, Model, Transition
from wavetank.search.walks.action_sampler import ActionSampler


def small_steps(
    model: Model[Any], seed: int, draws: int
) -> Iterator[tuple[Any, Action, Transition[Any]]]:
    """The small steps of a random walk and of a fair round after it, each with the state before."""
    random, state = Random(seed), model.start(model.config())
    sampler = ActionSampler(model)

    def chosen() -> Iterator[Action]:
        left = float(draws)
        while (drawn := sampler.draw(state, random.random, left))[0] is not None:
            left -= drawn[1] + 1
            yield drawn[0][1]
        for _ in range(3):
            yield from model.recovery(state)

    for action in chosen():
        if model.why_not(state, action) is None:
            for small, moved in model.transitions(state, action):
                yield state, small, moved
                state = moved.state


def marks_and_deletes_one_pod(events: list[ApiEvent]) -> bool:
    """The atomic store takes these two writes of a user's deletion in one step."""
    writes = [(each.kind, each.verb) for each in events]
    return writes == [("Pod", "updated"), ("Pod", "deleted")] and events[0].key == events[1].key


@pytest.mark.slow
@pytest.mark.parametrize("seed", [2, 3, 4])
@pytest.mark.parametrize("model", [KUBE, FULL], ids=["kube", "full"])
def test_step_makes_at_most_one_write_and_reports_it(model: Model[Any], seed: int) -> None:
    writes, hidden = 0, []
    for before, small, moved in small_steps(model, seed, draws=1500):
        here = [each for each in moved.observed if isinstance(each, ApiEvent)]
        was = before.store if model is KUBE else before.plane.store
        now = moved.state.store if model is KUBE else moved.state.plane.store
        revisions = now.revision - was.revision
        writes += revisions
        most = 2 if model is KUBE and marks_and_deletes_one_pod(here) else 1
        if revisions > most or len(here) != revisions:
            hidden.append((small.sentence(), revisions, len(here)))
    assert writes > 20
    assert hidden == []
