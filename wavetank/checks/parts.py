"""A large cluster in parts: each workload with its Services and budgets.

Rules of this file: to put up a thousand pods takes longer than anybody waits, and most of them have
nothing to do with each other. Parts that differ in nothing that a rollout or a drain depends on are
tried once. Whether there is room for all of them is not a question for a part.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from typing import Any

from attrs import evolve, frozen

from wavetank.checks.small import alone, pods_in
from wavetank.inventory.workloads import Workload, about, behind, daemons, with_at_most, workloads
from wavetank.manifests import Manifests
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.service import Service
from wavetank.model.cluster.config import KubeConfig

LARGE = 150
"""Pods and nodes, beyond which a cluster is tried in parts."""

PODS_MOST = 12
"""Of one workload in a part, unless a budget says a number of pods."""


@frozen
class Part:
    """A small cluster; ``others``: the titles of the workloads for which it stands too."""

    config: KubeConfig
    others: tuple[str, ...]


def is_large(config: KubeConfig) -> bool:
    """Whether it is tried in parts."""
    return pods_in(config) + len(config.nodes) > LARGE


def parts(manifests: Manifests, config: KubeConfig) -> tuple[Part, ...]:
    """One for each sort of workload, the most common first."""
    alike: dict[Hashable, list[tuple[list[Workload], list[Any]]]] = {}
    for members, around in _connected(manifests):
        sort = tuple(map(_manner, members)), tuple(map(_says, around))
        alike.setdefault(sort, []).append((members, around))
    found = []
    for group in sorted(alike.values(), key=len, reverse=True):
        members, around = group[0]
        counts = any(isinstance(getattr(o.spec, "min_available", None), int) for o in around)
        owners = [with_at_most(each.as_scaled, LARGE if counts else PODS_MOST) for each in members]
        nodes = min(max(each.replicas for each in members), PODS_MOST) + 2
        titles = tuple(members[0].title for members, _ in group[1:])
        found.append(Part(alone(config, (*owners, *around), nodes), titles))
    return tuple(found)


def _connected(manifests: Manifests) -> Iterator[tuple[list[Workload], list[Any]]]:
    """Workloads that share a Service or a budget, with those."""
    around: dict[str, list[tuple[Any, tuple[Workload, ...]]]] = {}
    for obj in (*manifests.of_kind("Service"), *manifests.of_kind("PodDisruptionBudget")):
        found = behind(manifests, obj)
        for workload in found:
            around.setdefault(workload.title, []).append((obj, found))
    done: set[str] = set()
    for first in (*workloads(manifests), *daemons(manifests)):
        members, objects, left = [], {}, [first]
        while left:
            workload = left.pop()
            if workload.title not in done:
                done.add(workload.title)
                members.append(workload)
                for obj, others in around.get(workload.title, ()):
                    objects[about(obj)] = obj
                    left += others
        if members:
            yield members, list(objects.values())


def _manner(workload: Workload) -> Hashable:
    """How many pods there are, how they are replaced, and what ties them to nodes."""
    spec, pod = workload.template_of.spec, workload.spec
    order = ("strategy", "update_strategy", "pod_management_policy", "paused")
    spread = tuple(each.topology_key for each in pod.topology_spread_constraints)
    ties = pod.node_name, pod.node_selector, pod.affinity is None, spread
    return workload.kind, workload.replicas, *(getattr(spec, name, None) for name in order), ties


def _says(obj: Any) -> Hashable:
    """A Service or a budget, but for whom it selects."""
    return evolve(obj.spec, selector=None) if isinstance(obj, PodDisruptionBudget) else Service.kind
