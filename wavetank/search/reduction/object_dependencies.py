"""The part of the manifests that a simulation of some objects needs.

An object's *name* here is its kind and key, such as ``Deployment default/web``.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from typing import Any

from attrs import evolve

from wavetank.core.algorithms.relations import reachable
from wavetank.invariants.feasibility.problem import affinity_of
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.cascades import with_needed_workloads
from wavetank.manifests.inventory.workloads import (
    Workload,
    all_pod_sources,
    kind_and_key_of,
    representative_pod,
    scale_target_of,
    selected_workloads,
)
from wavetank.model.api.devices import DRA_KINDS
from wavetank.model.api.selectors import matches
from wavetank.model.api.volume_attachment import pod_claim_keys
from wavetank.model.grouping import group_pairs
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.kubelet.references import config_references

IMPLICIT_DEPENDENCY_KINDS = (
    *("Node", "Namespace", "ResourceQuota", "LimitRange", "PriorityClass", "RuntimeClass"),
    *("StorageClass", "PersistentVolume", "CSIDriver", *DRA_KINDS),
)
"""The kinds that can affect any pod of their namespace, or of the cluster."""


def namespace_of(obj: Any) -> str:
    """Return the namespace that the object is in or defines, or "" for the whole cluster."""
    return str(obj.metadata.name if obj.kind == "Namespace" else obj.metadata.namespace)


def _dependency_edges(manifests: Manifests) -> Iterator[tuple[str, str]]:
    """Yield pairs of an object and one without which it would behave differently."""
    for obj in (*manifests.of_kind("Service"), *manifests.of_kind("PodDisruptionBudget")):
        for each in selected_workloads(manifests, obj):
            yield each.kind_and_key, kind_and_key_of(obj)
            yield kind_and_key_of(obj), each.kind_and_key
    for obj in manifests.of_kind("HorizontalPodAutoscaler"):
        yield scale_target_of(obj), kind_and_key_of(obj)
        yield kind_and_key_of(obj), scale_target_of(obj)
    workloads = all_pod_sources(manifests)
    for workload in workloads:
        for needed in _needs_of_pods(manifests, workload, workloads):
            yield workload.kind_and_key, needed
    for definition in manifests.of_kind("CustomResourceDefinition"):
        for obj in manifests.of_kind(f"{definition.spec.names.kind}.{definition.spec.group}"):
            yield kind_and_key_of(obj), kind_and_key_of(definition)


def _needs_of_pods(
    manifests: Manifests, workload: Workload, workloads: Collection[Workload]
) -> Iterator[str]:
    """Yield the configuration, volumes and accounts of its pods, and the workloads that they need.

    Those are the workloads that a probe depends on, and those that an affinity term selects.
    """
    pod = representative_pod(workload.template_of)
    assert pod is not None
    yield from (reference.name for reference in config_references(pod))
    yield from (f"PersistentVolumeClaim {key}" for key in pod_claim_keys(pod))
    yield f"ServiceAccount {workload.namespace}/default"
    if account := workload.spec.rest.get("serviceAccountName"):
        yield f"ServiceAccount {workload.namespace}/{account}"
    _, *probed = with_needed_workloads(manifests, [workload])
    yield from (each.kind_and_key for each in probed)
    for term in affinity_of(workload.spec):
        for each in workloads:
            if matches(term.label_selector, each.labels):
                yield each.kind_and_key


class ObjectDependencyGraph:
    """Looks up what objects need, and what needs them, by kind and key."""

    def __init__(self, manifests: Manifests) -> None:
        self._manifests = manifests
        self._objects = {kind_and_key_of(obj): obj for obj in manifests.objects}
        self._workloads = all_pod_sources(manifests)
        self._needs = group_pairs(_dependency_edges(manifests))

    def dependents(self, names: Collection[str]) -> set[str]:
        """Return the objects that need one of these."""
        found = {name for name, needs in self._needs.items() if any(n in names for n in needs)}
        affected_namespaces = {
            namespace_of(obj) for obj in self._named(names) if obj.kind in IMPLICIT_DEPENDENCY_KINDS
        }
        affects_all = "" in affected_namespaces
        for workload in self._workloads:
            if affects_all or workload.namespace in affected_namespaces:
                found.add(workload.kind_and_key)
        return found

    def around(self, names: Iterable[str], *, with_competitors: bool = True) -> set[str]:
        """Return these objects with all that they need.

        ``with_competitors`` adds the workloads that share a quota, or the user's nodes, with them.
        """
        found = set(reachable(names, lambda name: self._needs.get(name, ())))
        objects = self._named(found)
        implicit = self._implicit_dependencies(objects)
        limits = [kind_and_key_of(obj) for obj in implicit if obj.kind in ("Node", "ResourceQuota")]
        if with_competitors and limits and any(map(representative_pod, objects)):
            return self.around(found | self.dependents(limits), with_competitors=False)
        return found | set(map(kind_and_key_of, implicit))

    def _named(self, names: Iterable[str]) -> list[Any]:
        """Return the objects with these names. A name may refer to one that the manifests lack."""
        return [self._objects[name] for name in names if name in self._objects]

    def _implicit_dependencies(self, objects: list[Any]) -> list[Any]:
        """Return what can affect any pod of the cluster, or of these objects' namespaces."""
        namespaces = {"", *(obj.metadata.namespace for obj in objects)}
        return [
            obj
            for kind in IMPLICIT_DEPENDENCY_KINDS
            for obj in self._manifests.of_kind(kind)
            if namespace_of(obj) in namespaces
        ]


@memoize_last_call
def dependency_graph_of(manifests: Manifests) -> ObjectDependencyGraph:
    """Return the dependency graph of these manifests, which is built once."""
    return ObjectDependencyGraph(manifests)


def restrict_manifests(manifests: Manifests, names: Collection[str]) -> Manifests:
    """Return the manifests with only these objects. Custom resources remain as they are written."""
    return evolve(
        manifests.only(lambda obj: kind_and_key_of(obj) in names),
        stand_ins=tuple(each for each in manifests.stand_ins if each.title in names),
    )
