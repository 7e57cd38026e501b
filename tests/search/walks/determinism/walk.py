"""Prints the digest of the state that a fixed random walk of each layer ends in."""

import json
from random import Random

from wavetank.core.models import layer_named, world_names
from wavetank.invariants.checker import Checker
from wavetank.model.digest import digest
from wavetank.search.walks.random_walk import generate_episodes

EPISODES = 6


def ends(name: str) -> list[str]:
    """The digests of the worlds at the end of the first few episodes of seed 0."""
    layer = layer_named(name)
    walks = generate_episodes(layer, layer.config(), Checker.of(layer, ()), Random(0))
    return [digest(next(walks).world) for _ in range(EPISODES)]


if __name__ == "__main__":
    print(json.dumps({name: ends(name) for name in world_names()}, indent=2))
