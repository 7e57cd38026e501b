"""Cost of ``whatif`` on a large dump, and agreement between its plans and its simulations.

python -m benchmarks.whatif time 500 ["drain n1" upgrade ...]  # nodes, 30 pods each; CPU s
python -m benchmarks.whatif dump 500 > cluster.json            # that cluster
python -m benchmarks.whatif agree 100                          # small random clusters
"""

import gc
import json
import sys
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time

from tests.checks.whatif.dumps import (
    anti_affinity,
    budget,
    node,
    pods,
    random_cluster,
    run_whatif,
    stateful_set_objects,
    zonal_storage_class,
    zone_spread,
)
from wavetank.checks.whatif.load import load_cluster
from wavetank.cli import GC_THRESHOLD
from wavetank.manifests.dump import read_dump

WORKLOADS = 300


def dump(nodes: int) -> str:
    """Return a JSON cluster dump in which every workload has a PodDisruptionBudget.

    A tenth of the workloads have anti-affinity, a tenth are spread over the three zones, and a
    tenth have an unready pod. Each node also runs a DaemonSet pod and a StatefulSet pod.
    """
    names, each = [f"n{n}" for n in range(nodes)], nodes * 30 // WORKLOADS
    items = [zonal_storage_class(), *(node(name, 16, "abc"[n % 3]) for n, name in enumerate(names))]
    items += pods("agent", " ".join(names), 0.1, "DaemonSet")
    for number in range(WORKLOADS - 20):
        app, on = f"app{number}", (names[(number * each + n) % nodes] for n in range(each))
        rule = {0: anti_affinity(app), 1: zone_spread(app)}.get(number // 10 % 10, {})
        items += pods(app, " ".join(on), (100 + 50 * (number % 9)) / 1000, **rule)
        if not number % 10:
            items[-1]["status"] = pods(app, "n0", ready=False)[0]["status"]
        items.append(budget(app, maxUnavailable="10%" if number % 10 else "25%"))
    for at in range(0, nodes, 25):
        app, on = f"db{at}", " ".join(names[at : at + 25])
        items += [*stateful_set_objects(app, on), budget(app, maxUnavailable="20%")]
    return json.dumps({"apiVersion": "v1", "items": items, "kind": "List"})


def time(nodes: int, *questions: str) -> None:
    gc.set_threshold(GC_THRESHOLD)
    with TemporaryDirectory() as folder:
        path = Path(folder, "dump.json")
        path.write_text(dump(nodes))
        began = process_time()
        base = load_cluster(read_dump([str(path)]))
    print(f"{process_time() - began:6.1f} s  reading {len(base.facts.pods):,} pods", flush=True)
    for words in questions or ("drain n1", "lose 1", "lose zone", "upgrade"):
        began = process_time()
        answer = run_whatif(words, base, wave="10%")
        print(
            f"{process_time() - began:6.1f} s  {words}: {answer.verdict}, {answer.figures}",
            answer.run or "",
            sep="; ",
            flush=True,
        )


def agree(clusters: int) -> None:
    seen: Counter[str] = Counter()
    for seed in range(clusters):
        words, options = (
            ("drain n0", {}),
            ("remove n0", {}),
            ("upgrade", {}),
            ("upgrade", {"wave": "2", "surge": "1"}),
        )[seed % 4]
        base = random_cluster(seed)
        plan, run = (run_whatif(words, base, True, runs, **options) for runs in (False, True))
        seen[f"plan {plan.verdict}, run {run.verdict}"] += 1
        if plan.verdict != run.verdict:
            problem = (plan.problems or run.problems)[0]
            print(seed, words, options, f"run {run.verdict}:", *problem.schedule[-2:], flush=True)
    print(dict(seen))


if __name__ == "__main__":
    commands = {"time": time, "agree": agree, "dump": lambda nodes: print(dump(nodes))}
    commands[sys.argv[1]](int(sys.argv[2]), *sys.argv[3:])
