"""The states in which the contract is checked: random walks of built-in and custom models.

``random_states(model, config)`` takes a few hundred random steps and returns the states visited.
A custom model is checked too, once pytest has loaded it:
``pytest tests/model/assembled/contract --tank-with your_model.py``.
"""

from collections.abc import Iterator
from functools import cache
from random import Random
from typing import Any

from wavetank.core.models import huntable_model_names, model_named
from wavetank.model.interface import Model
from wavetank.search.walks.action_sampler import ActionSampler
from wavetank.search.walks.random_walk import draw_swarm_weights

MODELS: dict[str, Model[Any]] = {name: model_named(name) for name in huntable_model_names()}


def random_states(
    model: Model[Any],
    *,
    config: Any = None,
    seed: int = 0,
    walks: int = 4,
    length: int = 60,
    every: int = 10,
) -> Iterator[Any]:
    """The initial state, and the state after every so many steps of some random walks.

    ``config``: the model's default when None.
    """
    random = Random(seed)
    start = model.start(model.config() if config is None else config)
    yield start
    for _ in range(walks):
        sampler = ActionSampler(model, draw_swarm_weights(model, random, start))
        state = start
        for taken in range(1, length + 1):
            chosen, _ = sampler.draw(state, random.random, 1000)
            if chosen is None:
                break
            state = model.step(state, chosen[1]).state
            if taken % every == 0:
                yield state


@cache
def cached_random_states(model: Model[Any]) -> tuple[Any, ...]:
    """Those of four walks, made once for all who ask something of them."""
    return tuple(random_states(model))
