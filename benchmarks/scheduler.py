"""CPU milliseconds per scheduling cycle in a large cluster.

    python benchmarks/scheduler.py

A cycle updates the snapshot with the last binding, then filters and scores ALL nodes (the scheduler
itself stops after a percentage of them). Every pod in the cluster has the constraint named in its
row. "first" is the first pod of a workload, for which no counts are cached yet; "next" is each
later pod.
"""

import gc
from statistics import median
from time import process_time
from typing import Any

from attrs import evolve

from wavetank.model.api.object_codec import decode_object
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.client.index import InformerCache
from wavetank.model.client.view import View
from wavetank.model.cluster.config import example_node
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.cache import build_cycle_snapshot
from wavetank.model.scheduler.memory import SchedulerMemory
from wavetank.model.scheduler.node_selection import select_node
from wavetank.model.scheduler.spread import HARD, HOSTNAME_LABEL, SOFT, SYSTEM_DEFAULT_CONSTRAINTS

WORKLOADS = 23


def rules(app: str) -> dict[str, dict[str, Any]]:
    own = {"labelSelector": {"matchLabels": {"app": app}}}
    term = {**own, "topologyKey": HOSTNAME_LABEL}
    over = [
        {**own, "topologyKey": each.topology_key, "maxSkew": 3}
        for each in SYSTEM_DEFAULT_CONSTRAINTS
    ]
    weighed = [{"weight": 9, "podAffinityTerm": term}]
    when = "DuringSchedulingIgnoredDuringExecution"
    return {
        "resources": {},
        "hard spread": {
            "topologySpreadConstraints": [{**e, "whenUnsatisfiable": HARD} for e in over]
        },
        "soft spread": {
            "topologySpreadConstraints": [{**e, "whenUnsatisfiable": SOFT} for e in over]
        },
        "hard anti-affinity": {"affinity": {"podAntiAffinity": {f"required{when}": [term]}}},
        "soft anti-affinity": {"affinity": {"podAntiAffinity": {f"preferred{when}": weighed}}},
    }


def template(number: int, rule: str) -> Any:
    app, wanted = f"app-{number}", {"cpu": f"{50 + 7 * number}m", "memory": f"{99 + number}Mi"}
    spec = {"containers": [{"name": "a", "image": app, "resources": {"requests": wanted}}]}
    manifest = {"metadata": {"name": app, "labels": {"app": app}}, "spec": spec | rules(app)[rule]}
    return decode_object({"apiVersion": "v1", "kind": "Pod", **manifest})


def on(pod: Pod, node: str) -> CachedObject:
    return CachedObject(evolve(pod, spec=evolve(pod.spec, node_name=node)), 1)


def measure(nodes: int, pods: int, rule: str) -> tuple[float, float]:
    kinds = [template(number, rule) for number in range(WORKLOADS)]
    named = {f"n{n}": CachedObject(example_node(f"n{n}", f"z{n % 3}"), 1) for n in range(nodes)}
    running = {f"p{n}": on(kinds[n % WORKLOADS], f"n{n % nodes}") for n in range(pods)}
    node_cache, bound = InformerCache.of(FrozenMap(named)), InformerCache.of(FrozenMap(running))
    gc.collect()
    times = []
    for number in range(14):
        pod, began = kinds[number % 7], process_time()
        node = select_node(
            pod, build_cycle_snapshot(View(("Pod", "Node"), (bound, node_cache)), SchedulerMemory())
        ).node
        times.append(1000 * (process_time() - began))
        assert node
        bound = bound.set(f"new{number}", on(pod, node))
    return median(times[:7]), median(times[7:])


if __name__ == "__main__":
    for size in ((800, 2_400), (5_000, 30_000)):
        for name in rules(""):
            first, then = measure(*size, name)
            print(
                f"{size[0]:>5} nodes {size[1]:>6} pods  {name:20} first {first:5.1f} ms  next "
                f"{then:5.1f} ms"
            )
