"""Random configurations of the ``full`` model, half of them with a generated cluster."""

from __future__ import annotations

from random import Random

from wavetank.core.variants import full
from wavetank.model.assembled.full_state import FullConfig
from wavetank.model.evolve import evolve
from wavetank.search.generation.clusters import is_valid_config, random_cluster


def random_config(random: Random) -> FullConfig:
    """Return a random etcd under a small Deployment, or under a generated cluster."""
    config = full.random_config(random)
    if random.random() < 0.5:
        cluster = evolve(random_cluster(random).config, warm_up=0)
        if is_valid_config(cluster):
            return evolve(config, kube=cluster)
    return config
