"""What ``whatif`` costs on a large dump, and whether it agrees with runs of all controllers.

python -m benchmarks.whatif time 1000      # nodes, with 30 pods each; seconds of CPU
python -m benchmarks.whatif agree 100      # small random clusters
"""

import gc
import json
import sys
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time

from tests.whatif.dumps import apart, ask, budget, drawn, node, pods, spread
from wavetank.cli import GARBAGE_AFTER
from wavetank.manifests.dump import read_dump
from wavetank.whatif.confirm import confirm
from wavetank.whatif.load import cluster_of

WORKLOADS = 300


def dump(nodes: int) -> str:
    """Each workload has a budget; a tenth keep apart, a tenth spread over the three zones."""
    items, each = [node(f"n{n}", 16, "abc"[n % 3]) for n in range(nodes)], nodes * 30 // WORKLOADS
    for number in range(WORKLOADS):
        app, on = f"app{number}", (f"n{(number * each + n) % nodes}" for n in range(each))
        rule = {0: apart(app), 1: spread(app)}.get(number // 10 % 10, {})
        items += pods(app, " ".join(on), (100 + 50 * (number % 9)) / 1000, **rule)
        items.append(budget(app, maxUnavailable="10%"))
    return json.dumps({"apiVersion": "v1", "items": items, "kind": "List"})


def time(nodes: int) -> None:
    gc.set_threshold(GARBAGE_AFTER)
    with TemporaryDirectory() as folder:
        path = Path(folder, "dump.json")
        path.write_text(dump(nodes))
        began = process_time()
        base = cluster_of(read_dump([str(path)]))
    print(f"{process_time() - began:6.1f} s  reading {len(base.facts.pods):,} pods", flush=True)
    for words in ("drain n1", "lose 1", "lose zone", "upgrade"):
        began = process_time()
        answer = ask(words, base, wave="10%")
        print(
            f"{process_time() - began:6.1f} s  {words}: {answer.verdict}, {answer.figures}",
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
        base = drawn(seed)
        answer = ask(words, base, **options)
        agrees = confirm(base, answer)
        seen[f"{answer.verdict}, agrees: {agrees}"] += 1
        if not agrees:
            print(seed, words, options, answer.verdict, answer.remarks, answer.warnings, flush=True)
    print(dict(seen))


if __name__ == "__main__":
    {"time": time, "agree": agree}[sys.argv[1]](int(sys.argv[2]))
