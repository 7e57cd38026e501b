"""What the Services and PodDisruptionBudgets of the input select."""

from __future__ import annotations

from wavetank.manifests import Manifests
from wavetank.manifests.inventory.workloads import Workload, kind_and_key_of, selected_workloads
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.api.service import Service
from wavetank.model.grouping import group_pairs
from wavetank.model.identity_cache import memoize_last_call


@memoize_last_call
def selections_of(manifests: Manifests) -> dict[str, tuple[Workload, ...]]:
    """Return the workloads that each Service and budget selects, by its kind and key."""
    selecting = (*manifests.of_kind("Service"), *manifests.of_kind("PodDisruptionBudget"))
    return {kind_and_key_of(each): selected_workloads(manifests, each) for each in selecting}


def selected_pods(
    manifests: Manifests, namespace: str, selector: LabelSelector | None
) -> list[Pod]:
    """Return the Pod objects of the input that a selector in this namespace matches."""
    return [
        each
        for each in manifests.of_kind(Pod.kind)
        if each.metadata.namespace == namespace and matches(selector, each.metadata.labels)
    ]


def shared_node_in_dump(manifests: Manifests, service: str) -> str:
    """Return the node of a Service's Pod objects, if it has several and all are on one, or ""."""
    nodes = [
        pod.spec.node_name
        for each in selections_of(manifests)[service]
        for pod in selected_pods(manifests, each.namespace, each.selector)
    ]
    return nodes[0] if len(nodes) > len(set(nodes)) == 1 else ""


def services_of(manifests: Manifests, workload: Workload) -> tuple[Service, ...]:
    """Return the Services that select the workload's pods."""
    return tuple(_index_services(manifests).get(workload.title, ()))


@memoize_last_call
def _index_services(manifests: Manifests) -> dict[str, list[Service]]:
    return group_pairs(
        (workload.title, service)
        for service in manifests.of_kind("Service")
        for workload in selected_workloads(manifests, service)
    )
