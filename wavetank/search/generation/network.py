"""Random configurations of the ``network`` model: a Service with varied traffic settings."""

from __future__ import annotations

from random import Random

from wavetank.model.assembled.network import NetworkConfig
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.generation.variations.table import predefined_variations


def random_config(random: Random) -> NetworkConfig:
    """Return a workload whose Service has two variations. Users may add a third, or undo both."""
    first, second, third = random.sample(list(predefined_variations()["Service"]), 3)
    cluster = build_cluster(
        {
            "subject": "workload_service",
            "web.replicas": random.randint(1, 3),
            "web.pod.lingers": random.random() < 0.5,
            "service.unready": random.random() < 0.2,
            "vary.Service": f"{first}+{second}",
            "edit1": f"then.Service={third}",
            "edit2": "vary.Service=",
        }
    ).config
    return NetworkConfig(objects=cluster.objects, edits=cluster.edits, max_user_operations=8)
