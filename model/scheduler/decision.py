"""Where a pod goes: filter the nodes, score those that are left, take the best.

Models ``schedulePod`` (pkg/scheduler/schedule_one.go). Rules of this file: among nodes of equal
score the first that was looked at is taken: the real scheduler draws, and which of equals it is
never matters to what must hold.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from operator import add

from attrs import frozen

from wavetank.model.api.pod import Pod
from wavetank.model.scheduler.preemption import Preemption
from wavetank.model.scheduler.profile import CURRENT, Profile, first_refusal, prepared
from wavetank.model.scheduler.refusal import Refusal
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot

AT_LEAST = 100
"""Nodes that fit which are looked for, whatever the percentage."""


@frozen
class Decision:
    """``node``: "" when the pod fits nowhere. ``refusals``: by node; ``plugins``: that made them,
    ascending. ``looked_at``: how many nodes."""

    node: str
    refusals: Mapping[str, Refusal]
    plugins: tuple[str, ...]
    looked_at: int


def nodes_to_find(nodes: int, percentage: int) -> int:
    """After how many that fit the search ends in a cluster of so many nodes."""
    return max(AT_LEAST, nodes * (percentage or max(5, 50 - nodes // 125)) // 100)


def decide(
    pod: Pod,
    snapshot: Snapshot,
    nominated: tuple[Pod, ...] = (),
    profile: Profile = CURRENT,
    *,
    among: Iterable[NodeInfo] | None = None,
    enough: int | None = None,
) -> Decision:
    """The best node for the pod; before all the one where room was made for it.

    ``nominated``: pods for which room is being made on the nodes that their status names.
    ``among``: the nodes to look at, in this order, until ``enough`` of them fit; None: all.
    """
    waited_for = {each.status.nominated_node_name for each in nominated}
    beside = Preemption(pod, snapshot, nominated, profile=profile)
    chosen = snapshot.named(pod.status.nominated_node_name)
    if chosen and beside.refuses(chosen) is None:
        return Decision(chosen.name, {}, (), 0)
    rows = prepared(profile, pod, snapshot)
    refusals: dict[str, Refusal] = {}
    plugins: set[str] = set()
    fitting: list[NodeInfo] = []
    for info in snapshot.nodes if among is None else among:
        if info.name in waited_for:
            plugin, refusal = beside.first_refusal(info)
        else:
            plugin, refusal = first_refusal(rows, pod, info)
        if refusal is not None:
            refusals[info.name] = refusal
            plugins.add(plugin)
            continue
        fitting.append(info)
        if len(fitting) == enough:
            break
    node = fitting[0].name if fitting else ""
    if len(fitting) > 1:
        totals = [0] * len(fitting)
        for _, points in profile.scores(pod, fitting, snapshot):
            totals = list(map(add, totals, points))
        node = fitting[totals.index(max(totals))].name
    return Decision(node, refusals, tuple(sorted(plugins)), len(fitting) + len(refusals))
