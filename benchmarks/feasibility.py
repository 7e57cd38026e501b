"""Scheduling feasibility on generated and real clusters, compared with OR-tools CP-SAT.

    python benchmarks/feasibility.py [--limit SECONDS] [--cp-sat] [--cluster DIR] [WORD...]

Times and wavetank's limit are in CPU seconds, from the problem to a verified result. CP-SAT (the
``benchmark`` extra) runs in its own process, with one worker and one integer variable per group and
node; the time to build its model is not counted. ``--cluster`` is a directory with nodes.csv and
pods.csv from Alibaba's cluster-trace-gpu-v2023. Words select the instances whose name contains one
of them.
"""

from __future__ import annotations

import argparse
import csv
import multiprocessing
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from random import Random
from statistics import median
from time import process_time
from typing import NamedTuple

from wavetank.invariants.feasibility import (
    ZONE_LABEL,
    PlacementProblem,
    PodGroup,
    Undecided,
    build_problem,
    deadline,
    decide_feasibility,
)
from wavetank.invariants.feasibility.problem import HOSTNAME_LABEL
from wavetank.model.api.affinity import Affinity, PodAffinity, PodAffinityTerm
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.node import Node, NodeStatus
from wavetank.model.api.pod import (
    Container,
    PodSpec,
    ResourceRequirements,
    TopologySpreadConstraint,
)
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.frozen_map import FrozenMap

RESOURCES = ("cpu", "memory", "example.org/gpu")


class Kind(NamedTuple):
    """A pod ``size`` and ``rule``: "apart" (by node), "spread" (over zones), "pool" (pool 0) or
    "".
    """

    size: tuple[int, ...]
    rule: str = ""


Case = tuple[list[tuple[int, ...]], Counter[Kind]]
"""Node capacities (pod count last) and pods. Node n is in zone n % 3 and pool n // 3 % 4."""


def differing(nodes: int, more: float = 0, seed: int = 1) -> Case:
    """Return nodes that just fit the pods drawn for each of them from 18 kinds: 99 % full."""
    random = Random(seed)
    kinds = [Kind((c, m)) for c in (250, 500, 1100, 1900, 2600, 3500) for m in (1, 3, 7)]
    capacities, pods = [], Counter[Kind]()
    for n in range(nodes):
        drawn = [random.choice(kinds) for _ in range((5, 15, 10)[n % 3])]
        cpu, memory = map(sum, zip(*(kind.size for kind in drawn), strict=True))
        capacities.append((cpu + -cpu % 500, memory + memory % 2, len(drawn) + 2))
        pods.update(drawn)
    return capacities, Counter({kind: round(count * (1 + more)) for kind, count in pods.items()})


def fragments(nodes: int) -> Case:
    """Return a case with one more large pod (over half a node) than there are nodes."""
    return [(4000, 16, 110)] * nodes, Counter(
        {Kind((2600, 1)): nodes + 1, Kind((250, 1)): 3 * nodes}
    )


def planted(
    nodes: int, kinds: int, each: int, ruled: bool = False, full: float = 0, seed: int = 1
) -> Case:
    """Return nodes of four sizes, each filled at random with about ``each`` pods until none fits.

    More pods are then added up to the fraction ``full``, which may or may not be feasible.
    """
    random = Random(seed)
    sizes = [(16000, 65536, 110), (32000, 131072, 110), (32000, 98304, 110), (48000, 196608, 110)]
    rules = ["", "", "", "apart", "spread", "pool"] if ruled else [""]
    cpus = [int(random.uniform(0.2, 1.9) * 3200 / each) * 10 for _ in range(kinds)]
    every = [Kind((cpu, int(cpu * random.uniform(2, 5.7))), random.choice(rules)) for cpu in cpus]
    pods = Counter[Kind]()
    for three in range(nodes // 3):  # the same in each zone
        (cpu, memory, _), here = sizes[three % 4], Counter[Kind]()
        for kind in random.choices(every, k=3 * each + 30):
            barred = (kind.rule == "apart" and here[kind]) or (kind.rule == "pool" and three % 4)
            if not barred and kind.size[0] <= cpu and kind.size[1] <= memory:
                cpu, memory = cpu - kind.size[0], memory - kind.size[1]
                here[kind] += 3
        pods += here
    capacities = [sizes[n // 3 % 4] for n in range(nodes)]
    free = [
        full * sum(n[r] for n in capacities) - sum(k.size[r] * pods[k] for k in pods)
        for r in (0, 1)
    ]
    for kind in random.choices(list(pods), list(pods.values()), k=pods.total()):
        if kind.size[0] <= free[0] and kind.size[1] <= free[1]:
            free = [free[0] - kind.size[0], free[1] - kind.size[1]]
            pods[kind] += 1
    return capacities, pods


def real(folder: Path, shares: bool) -> Case:
    """Return all pods of the trace at once, with GPUs in whole units or in thousandths."""
    nodes, pods = (
        csv.DictReader((folder / f"{n}.csv").read_text().splitlines()) for n in ("nodes", "pods")
    )

    def size(row: dict[str, str]) -> tuple[int, ...]:
        gpus = int(row.get("gpu") or row["num_gpu"]) * (
            int(row.get("gpu_milli", 1000)) if shares else 1
        )
        return int(row["cpu_milli"]), int(row["memory_mib"]), gpus

    return [(*size(row), 110) for row in nodes], Counter(Kind(size(row)) for row in pods)


def cases(cluster: Path | None) -> Iterator[tuple[str, Callable[[], Case]]]:
    for seed in range(24):
        nodes, each, full = (6, 12, 24)[seed % 3], 2 + seed % 4, (0.96, 0.98, 0.995)[seed // 8]
        yield f"small {seed}", partial(planted, nodes, 20, each, seed % 5 < 2, full, seed)
    for nodes in (10, 50, 200, 1000):
        yield "differing", partial(differing, nodes)
        yield "differing, 6 % more", partial(differing, nodes, 0.06)
        yield "fragments", partial(fragments, nodes)
    for nodes, kinds in ((51, 20), (501, 100), (5001, 300)):
        yield "planted", partial(planted, nodes, kinds, 30)
        yield "planted, with rules", partial(planted, nodes, kinds, 30, True)
        yield "brimful", partial(planted, nodes, kinds, 31, full=0.998)
        yield "brimful, with rules", partial(planted, nodes, kinds, 31, True, 0.995)
        yield "brimful, large pods", partial(planted, nodes, kinds, 4, full=0.99)
        yield "overfull", partial(planted, nodes, kinds, 31, full=1.01)
    if cluster:
        yield "real, whole GPUs", partial(real, cluster, False)
        yield "real, shared GPUs", partial(real, cluster, True)


def problem(case: Case) -> PlacementProblem:
    nodes, groups = [], []
    for n, (*capacity, pods) in enumerate(case[0]):
        labels = FrozenMap(
            {HOSTNAME_LABEL: f"n{n}", ZONE_LABEL: f"z{n % 3}", "pool": str(n // 3 % 4)}
        )
        allocatable = FrozenMap({"pods": pods, **dict(zip(RESOURCES, capacity, strict=False))})
        nodes.append(Node(ObjectMeta(f"n{n}", "", labels=labels), status=NodeStatus(allocatable)))
    for g, ((size, rule), count) in enumerate(case[1].items()):
        own = LabelSelector(FrozenMap({"app": f"g{g}"}))
        requests = ResourceRequirements(FrozenMap(zip(RESOURCES, size, strict=False)))
        rules = {
            "apart": {
                "affinity": Affinity(
                    None, None, PodAffinity((PodAffinityTerm(own, HOSTNAME_LABEL),))
                )
            },
            "spread": {
                "topology_spread_constraints": (
                    TopologySpreadConstraint(ZONE_LABEL, label_selector=own),
                )
            },
            "pool": {"node_selector": FrozenMap({"pool": "0"})},
        }
        spec = PodSpec((Container(resources=requests),), **rules.get(rule, {}))
        groups.append(PodGroup(f"Deployment g{g}", count, "default", own.match_labels, spec))
    return build_problem(nodes, (), groups, whole=True)


def cp_sat(case: Case, limit: float) -> tuple[str, float]:
    from ortools.sat.python import cp_model

    (capacities, pods), model, x = case, cp_model.CpModel(), {}
    for kind, count in pods.items():
        most = 1 if kind.rule == "apart" else min(count, 110)
        barred = (kind.rule == "pool" and n // 3 % 4 for n in range(len(capacities)))
        x[kind] = [model.new_int_var(0, 0 if each else most, "") for each in barred]
        model.add(cp_model.LinearExpr.sum(x[kind]) == count)
        for zone in range(3) if kind.rule == "spread" else ():
            in_zone = cp_model.LinearExpr.sum(x[kind][zone::3])
            model.add_linear_constraint(in_zone, count // 3, -(-count // 3))
    sizes = list(zip(*((*kind.size, 1) for kind in pods), strict=True))
    for n, capacity in enumerate(capacities):
        for requests, available in zip(sizes, capacity, strict=True):
            model.add(
                cp_model.LinearExpr.weighted_sum([x[kind][n] for kind in pods], requests)
                <= available
            )
    solver, done, began = cp_model.CpSolver(), threading.Event(), process_time()
    solver.parameters.num_workers = 1

    def watch() -> None:
        while not done.wait(0.05):
            if process_time() - began > limit:
                solver.stop_search()

    threading.Thread(target=watch).start()
    status = solver.status_name(solver.solve(model)).lower()
    done.set()
    return {"optimal": "feasible", "unknown": "undecided"}.get(
        status, status
    ), process_time() - began


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("words", nargs="*")
    parser.add_argument("--limit", type=float, default=20)
    parser.add_argument("--cp-sat", action="store_true")
    parser.add_argument("--cluster", type=Path)
    options = parser.parse_args()
    deadline.monotonic = process_time
    decide_feasibility(problem(differing(6)))  # loads the solvers
    # OR-tools bundles its own HiGHS, which cannot be loaded in the same process as ours.
    rival = multiprocessing.get_context("spawn").Pool(1) if options.cp_sat else None
    ratios, decided = [], Counter[tuple[bool, bool]]()
    print(
        "| instance | nodes x pods | pod types | utilization | wavetank | time (s) | CP-SAT | "
        "time (s) |\n" + "| --- " * 8 + "|"
    )
    for name, make in cases(options.cluster):
        capacities, pods = case = make()
        title = f"{name} | {len(capacities):,} x {pods.total():,}"
        if options.words and not any(word in title for word in options.words):
            continue
        full = max(
            sum(kind.size[r] * count for kind, count in pods.items())
            / sum(n[r] for n in capacities)
            for r in range(len(capacities[0]) - 1)
        )
        instance, began = problem(case), process_time()
        answer = decide_feasibility(instance, int(options.limit * 1000), explain=False)
        seconds, verdict = process_time() - began, type(answer).__name__.lower()
        how = f"{answer.placed:,} placed" if isinstance(answer, Undecided) else answer.by
        row = f"| {title} | {len(pods)} | {full:.3f} | {verdict} ({how}) | {seconds:.3f} |"
        if rival is not None:
            rival_verdict, rival_seconds = rival.apply(cp_sat, (case, options.limit))
            assert rival_verdict == verdict or "undecided" in (rival_verdict, verdict), (
                f"{row} but CP-SAT: {rival_verdict}"
            )
            decided[verdict != "undecided", rival_verdict != "undecided"] += 1
            ratios += [rival_seconds / seconds] if rival_verdict != "undecided" else []
            row += f" {rival_verdict} | {rival_seconds:.3f} |"
        print(row, flush=True)
    if ratios:
        print(
            f"\ninstances decided by both: {decided[True, True]}, only wavetank: "
            f"{decided[True, False]}, only CP-SAT: {decided[False, True]}, neither: "
            f"{decided[False, False]}; median time ratio CP-SAT/wavetank where CP-SAT decides: "
            f"{median(ratios):.1f}"
        )


if __name__ == "__main__":
    main()
