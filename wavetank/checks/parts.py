"""Splits a large cluster into partitions: each workload with its Services and budgets.

Starting a thousand pods takes too long, and most are unrelated. Partitions that are equal in
everything that affects a rollout or drain are simulated once. A partition cannot show whether the
whole cluster has enough capacity.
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
"""The number of pods and nodes above which a cluster is partitioned."""

PODS_MOST = 12
"""The most replicas of a workload in a partition, unless a budget has an integer minAvailable."""


@frozen
class Part:
    """A small cluster. ``others``: the titles of the equal workloads that it also represents."""

    config: KubeConfig
    others: tuple[str, ...]


def is_large(config: KubeConfig) -> bool:
    """Return whether the cluster is simulated in partitions."""
    return pods_in(config) + len(config.nodes) > LARGE


def parts(manifests: Manifests, config: KubeConfig) -> tuple[Part, ...]:
    """Return one partition for each class of equal workloads, the most common first."""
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
    """Yield each set of workloads linked by Services or budgets, with those objects."""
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
    """Return the workload's kind, replicas, update strategy and node constraints."""
    spec, pod = workload.template_of.spec, workload.spec
    order = ("strategy", "update_strategy", "pod_management_policy", "paused")
    spread = tuple(each.topology_key for each in pod.topology_spread_constraints)
    ties = pod.node_name, pod.node_selector, pod.affinity is None, spread
    return workload.kind, workload.replicas, *(getattr(spec, name, None) for name in order), ties


def _says(obj: Any) -> Hashable:
    """Return what distinguishes a Service or a budget, apart from its selector."""
    return evolve(obj.spec, selector=None) if isinstance(obj, PodDisruptionBudget) else Service.kind
