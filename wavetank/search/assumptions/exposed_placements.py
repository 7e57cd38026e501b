"""Placements that expose pods to one fault: on spot nodes, or beside a pod that exhausts memory."""

from __future__ import annotations

from collections import Counter
from itertools import product

from wavetank.model.api.pod import Pod
from wavetank.model.cluster.spot_nodes import spot_node_names
from wavetank.model.kubelet.oom_killer import highest_memory_use
from wavetank.model.scheduler.snapshot import pod_requests
from wavetank.search.assumptions.found_placements import FoundPlacements, Placement
from wavetank.search.assumptions.layouts import NODE, SPOT, Domain
from wavetank.search.assumptions.packing_problem import Goals
from wavetank.search.assumptions.placement_trials import PlacementTrials

MAX_NEIGHBOUR_PLANS = 12
"""The most placements that only put a workload beside a pod that may exhaust its node."""


def add_on_spot_nodes(trials: PlacementTrials, found: FoundPlacements) -> None:
    """Put as many pods of each workload on spot nodes as fit there."""
    problem = trials.problem
    spot = Domain(SPOT, "", spot_node_names(problem.nodes))
    if not spot.nodes:
        return
    goals = {}
    for name in problem.movable:
        for count in range(problem.upper_bound(name, spot), found.most_in(spot, name), -1):
            if problem.solve({name: (spot, count)}):
                goals[name] = spot, count
                break
    if goals:  # one plan serves all workloads if they fit together
        _add_plan(trials, found, goals, f"packed {spot}")
    for name, (_, count) in goals.items():
        if found.most_in(spot, name) < count:
            _add_plan(trials, found, {name: (spot, count)}, f"packed {spot}")


def add_beside_growing_pods(trials: PlacementTrials, found: FoundPlacements) -> None:
    """Put each workload beside each other one that may exhaust the memory of its node."""
    limit = len(found.accepted) + MAX_NEIGHBOUR_PLANS
    for growing, victim in product(_growing_workloads(trials), trials.problem.workloads):
        if len(found.accepted) == limit:
            found.gaps.append("not every pod was put beside each that may exhaust it")
            return
        if victim != growing:
            _add_beside(trials, found, victim, growing, only_if_new=True)


def plan_beside(trials: PlacementTrials, found: FoundPlacements, label: str) -> Placement | None:
    """Return the placement of two neighbours that has this label, or None.

    A slice of the cluster may have had it, although the search of the whole cluster left it out.
    """
    for victim, growing in product(trials.problem.workloads, repeat=2):
        if _describe(victim, growing) == label:
            _add_beside(trials, found, victim, growing, only_if_new=False)
    return next((each.placement for each in found.accepted if each.placement.label == label), None)


def _describe(victim: str, growing: str) -> str:
    return f"{victim} beside {growing}"


def _growing_workloads(trials: PlacementTrials) -> list[str]:
    """Return the workloads that may exhaust a node, those with the highest limit first."""
    problem = trials.problem
    smallest = min(each.status.allocatable.get("memory", 0) for each in problem.nodes)
    pods = trials.default.plane.objects(Pod)
    requested = sum(pod_requests(each).get("memory", 0) for each in pods)
    # A limit up to this fits even if all pods share the smallest node.
    harmless = 0 if trials.cluster.behaviours else max(smallest - requested, 0)
    limits = {name: highest_memory_use(e.pods[0].spec) for name, e in problem.workloads.items()}
    growing = (name for name, limit in limits.items() if limit > harmless)
    return sorted(growing, key=limits.__getitem__, reverse=True)


def _add_beside(
    trials: PlacementTrials, found: FoundPlacements, victim: str, growing: str, *, only_if_new: bool
) -> None:
    """Put as many pods of ``victim`` as possible on a node with one pod of ``growing``."""
    problem = trials.problem
    fixed = [each for each in (victim, growing) if each not in problem.movable]
    nodes = trials.largest_classes(NODE)
    if fixed:  # its node need not be the one that stands for its class
        nodes = [each for each in problem.domains if each.level == NODE]
    for count in range(max(found.peak[NODE, victim], 1), 0, -1):
        wanted = Counter({growing: 1, victim: count})
        if only_if_new and found.has_together(wanted, NODE):
            return
        for node in nodes:
            goals = {name: (node, n) for name, n in wanted.items() if name not in fixed}
            has_fixed = all(found.most_in(node, each) >= wanted[each] for each in fixed)
            if goals and has_fixed and _add_plan(trials, found, goals, _describe(victim, growing)):
                return


def _add_plan(
    trials: PlacementTrials, found: FoundPlacements, goals: Goals, description: str
) -> bool:
    """Add a placement that reaches all the goals. Return whether the solver found a plan."""
    if (plan := trials.problem.solve(goals)) is None:
        return False
    first, _ = next(iter(goals.values()))
    candidate = trials.pack(first, trials.problem.planned_pods(plan))
    if candidate and all(
        domain.count(candidate.layout.get(name, {})) >= count
        for name, (domain, count) in goals.items()
    ):
        found.add(candidate, description, [first])
    elif len(goals) == 1 or first.level == NODE:  # a joint plan for spot nodes is split up next
        found.gaps.append(f"the cluster does not start with pods {description}")
    return True
