"""Reasons against a placement, in the words of somebody who wrote the manifests."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import islice

from wavetank.invariants.counted import counted
from wavetank.invariants.feasibility.problem import PodGroup, Problem
from wavetank.model.api.quantity import format_amount


def demand_reason(group: PodGroup) -> str:
    """``3 pods of Deployment web, requesting cpu 40 each, must be placed``."""
    asked = ", ".join(
        f"{name} {format_amount(name, amount)}"
        for name, amount in group.requests.items()
        if name != "pods"
    )
    each = " each" if group.count > 1 else ""
    requesting = f", requesting {asked}{each}," if asked else ""
    return f"{counted(group.count, 'pod')} of {group.name}{requesting} must be placed"


def capacity_reason(resource: str, free: Sequence[int]) -> str:
    """``free cpu: 12 in all on 3 nodes, at most 4 on one``."""
    total, most = sum(free), max(free, default=0)
    in_all = format_amount(resource, total)
    return (
        f"free {resource}: {in_all} in all on {counted(len(free), 'node')}, "
        f"at most {format_amount(resource, most)} on one"
    )


def some(names: Sequence[str], more: str = "more") -> str:
    """Up to four by name, else three and how many more."""
    if len(names) > 4:
        return f"{', '.join(names[:3])} and {len(names) - 3:,} {more}"
    return ", ".join(names)


def node_names(problem: Problem, nodes: Collection[int]) -> str:
    """The nodes in words: up to four by name."""
    if len(nodes) == len(problem.nodes) > 1:
        return f"any of the {len(nodes):,} nodes"
    first = [problem.nodes[n].name for n in islice(nodes, 4)]
    return some(first + [""] * (len(nodes) - len(first)), "more nodes")
