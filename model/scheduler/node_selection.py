"""Node selection: filters the nodes, scores the feasible ones and picks the best.

Models ``schedulePod`` (pkg/scheduler/schedule_one.go). Ties go to the first node evaluated. The
real scheduler picks at random, but no invariant depends on that choice.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from operator import add

from wavetank.model.api.pod import Pod
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.preemption import PreemptionEvaluator
from wavetank.model.scheduler.profile import (
    DEFAULT_PROFILE,
    Profile,
    run_filter_plugins,
    run_pre_filter_plugins,
)
from wavetank.model.scheduler.rejection import Refusal
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot
from wavetank.model.values import frozen

MIN_FEASIBLE_NODES_TO_FIND = 100
"""Minimum number of feasible nodes to search for, whatever the percentage."""


@frozen
class ScheduleResult:
    """Result of node selection for one pod.

    - ``node``: the selected node, or "" if the pod fits nowhere.
    - ``refusals``: the rejection of each infeasible node.
    - ``plugins``: the sorted names of the plugins that rejected a node.
    - ``looked_at``: the number of nodes evaluated.
    - ``scores``: the total score of each feasible node; 0 if there is only one.
    """

    node: str
    refusals: Mapping[str, Refusal]
    plugins: tuple[str, ...]
    looked_at: int
    scores: Mapping[str, int] = FrozenMap()


def num_feasible_nodes_to_find(nodes: int, percentage: int) -> int:
    """Return the number of feasible nodes at which the search stops, for this cluster size."""
    # As upstream, the adaptive percentage is 50, less 1 per 125 nodes, and at least 5.
    return max(MIN_FEASIBLE_NODES_TO_FIND, nodes * (percentage or max(5, 50 - nodes // 125)) // 100)


def select_node(
    pod: Pod,
    snapshot: Snapshot,
    nominated: tuple[Pod, ...] = (),
    profile: Profile = DEFAULT_PROFILE,
    *,
    among: Iterable[NodeInfo] | None = None,
    enough: int | None = None,
) -> ScheduleResult:
    """Select the best node for the pod, trying its nominated node first.

    ``nominated`` are the pods with a nominated node in their status. ``among`` gives the nodes to
    evaluate, in order, and the search stops once ``enough`` are feasible. For either, None means
    all.
    """
    nominated_nodes = {each.status.nominated_node_name for each in nominated}
    with_nominated = PreemptionEvaluator(pod, snapshot, nominated, profile=profile)
    chosen = snapshot.named(pod.status.nominated_node_name)
    if chosen and with_nominated.refuses(chosen) is None:
        return ScheduleResult(chosen.name, {}, (), 0)
    rows = run_pre_filter_plugins(profile, pod, snapshot)
    refusals: dict[str, Refusal] = {}
    plugins: set[str] = set()
    feasible: list[NodeInfo] = []
    for info in snapshot.nodes if among is None else among:
        if info.name in nominated_nodes:
            plugin, refusal = with_nominated.first_refusal(info)
        else:
            plugin, refusal = run_filter_plugins(rows, pod, info)
        if refusal is not None:
            refusals[info.name] = refusal
            plugins.add(plugin)
            continue
        feasible.append(info)
        if len(feasible) == enough:
            break
    totals = [0]
    node = feasible[0].name if feasible else ""
    if len(feasible) > 1:
        totals = [0] * len(feasible)
        for _, points in profile.scores(pod, feasible, snapshot):
            totals = list(map(add, totals, points, strict=False))
        node = feasible[totals.index(max(totals))].name
    by_node = {each.name: total for each, total in zip(feasible, totals, strict=False)}
    return ScheduleResult(
        node, refusals, tuple(sorted(plugins)), len(feasible) + len(refusals), by_node
    )
