"""The part of the manifests that a simulation of some objects needs."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from typing import Any

from attrs import evolve

from wavetank.core.support.relations import reachable
from wavetank.invariants.feasibility.problem import affinity_of
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.cascades import with_needed_workloads
from wavetank.manifests.inventory.workloads import (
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
        target = scale_target_of(obj)
        yield from ((target, kind_and_key_of(obj)), (kind_and_key_of(obj), target))
    workloads = all_pod_sources(manifests)
    for each in workloads:
        name, pod = each.kind_and_key, representative_pod(each.template_of)
        assert pod is not None
        yield from ((name, reference.name) for reference in config_references(pod))
        yield from ((name, f"PersistentVolumeClaim {key}") for key in pod_claim_keys(pod))
        for account in filter(None, ("default", each.spec.rest.get("serviceAccountName"))):
            yield name, f"ServiceAccount {each.namespace}/{account}"
        for other in with_needed_workloads(manifests, [each])[1:]:
            yield name, other.kind_and_key
        for term in affinity_of(each.spec):
            matching = (w for w in workloads if matches(term.label_selector, w.labels))
            yield from ((name, other.kind_and_key) for other in matching)
    for obj in manifests.of_kind("CustomResourceDefinition"):
        custom = manifests.of_kind(f"{obj.spec.names.kind}.{obj.spec.group}")
        yield from ((kind_and_key_of(each), kind_and_key_of(obj)) for each in custom)


class ObjectDependencyGraph:
    """Looks up what objects need, and what needs them, by kind and key."""

    def __init__(self, manifests: Manifests) -> None:
        self._manifests = manifests
        self._objects = {kind_and_key_of(obj): obj for obj in manifests.objects}
        self._workloads = all_pod_sources(manifests)
        self._needs = group_pairs(_dependency_edges(manifests))

    def dependents(self, names: Collection[str]) -> set[str]:
        """Return the objects that need one of these."""
        objects = filter(None, map(self._objects.get, names))
        namespaces = {namespace_of(obj) for obj in objects if obj.kind in IMPLICIT_DEPENDENCY_KINDS}
        found = {w.kind_and_key for w in self._workloads if namespaces & {"", w.namespace}}
        return found | {
            name for name, needs in self._needs.items() if any(each in names for each in needs)
        }

    def around(self, names: Iterable[str], *, with_competitors: bool = True) -> set[str]:
        """Return these objects with all that they need.

        ``with_competitors`` adds the workloads that share a quota, or the user's nodes, with them.
        """
        found = set(reachable(names, lambda name: self._needs.get(name, ())))
        objects = list(filter(None, map(self._objects.get, found)))
        namespaces = {"", *(obj.metadata.namespace for obj in objects)}
        implicit = [
            obj
            for kind in IMPLICIT_DEPENDENCY_KINDS
            for obj in self._manifests.of_kind(kind)
            if namespace_of(obj) in namespaces
        ]
        limits = [kind_and_key_of(o) for o in implicit if o.kind in ("Node", "ResourceQuota")]
        if with_competitors and limits and any(map(representative_pod, objects)):
            return self.around(found | self.dependents(limits), with_competitors=False)
        return found | set(map(kind_and_key_of, implicit))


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
