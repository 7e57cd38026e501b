"""CPU time of one simulated eviction in ``whatif``, in a cluster of 1,000 nodes.

python benchmarks/evictions.py [../other-checkout ...]

Each node has ten pods, and each ten pods have a ReplicaSet and a PodDisruptionBudget.
"""

import gc
import json
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time

from side_by_side import main

from tests.checks.whatif.dumps import anti_affinity, budget, node, pods, zone_spread
from wavetank.checks.whatif.load import load_cluster
from wavetank.checks.whatif.node_operations import drain_nodes
from wavetank.checks.whatif.simulation import SimulatedCluster
from wavetank.manifests.dump import read_dump

NODES, REPLICAS, DRAINED = 1000, 10, 15


def dump() -> str:
    items = [node(f"n{n}", 16, "abc"[n % 3]) for n in range(NODES)]
    for number in range(NODES):
        app = f"app{number}"
        on = " ".join(f"n{(number * REPLICAS + n) % NODES}" for n in range(REPLICAS))
        rule = {0: anti_affinity(app), 1: zone_spread(app)}.get(number % 10, {})
        items += pods(app, on, (100 + 50 * (number % 9)) / 1000, **rule)
        items.append(budget(app, maxUnavailable="20%"))
    return json.dumps({"apiVersion": "v1", "items": items, "kind": "List"})


def measure() -> dict[str, float]:
    gc.set_threshold(200_000)
    with TemporaryDirectory() as folder:
        path = Path(folder, "dump.json")
        path.write_text(dump())
        cluster = SimulatedCluster(load_cluster(read_dump([str(path)])), lambda _: None)
    drain_nodes(["n999"], cluster)  # fills the caches
    began, before = process_time(), cluster.evictions
    for first in range(0, DRAINED, 5):
        drain_nodes([f"n{4 * first + n}" for n in range(5)], cluster)
    return {"an eviction": 1000 * (process_time() - began) / (cluster.evictions - before)}


if __name__ == "__main__":
    main(measure, "ms", more_is_better=False)
