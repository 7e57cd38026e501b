"""Decides from evidence whether a custom resource has pods, and what may select them.

A number such as ``replicas`` is no evidence by itself: topics, streams and volumes have replicas
too, which are copies of data.

A budget that selects no workload is taken to be for such pods if its selector refers to the
resource. So is any other such budget in their namespace, unless it has a workload's name or nearly
its labels. If a resource there only might create pods, ``pdb-selects-no-pods`` is a note.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from wavetank.manifests import Manifests
from wavetank.manifests.data_paths import format_path, walk_values
from wavetank.manifests.inventory.workloads import all_pod_sources, selected_workloads
from wavetank.manifests.resource import Resource
from wavetank.manifests.unmodelled_kinds import is_gitops_kind, may_create_pods
from wavetank.model.api.selectors import LabelSelector

_POD_FIELD = re.compile(r"containers|image(Name)?|podTemplate")
_SERVICE_FIELD = re.compile(r"service(Template|Type|Spec)?")
_REPLICA_COUNT_FIELD = re.compile(
    r"replicas|replicaCount|instances|members|nodes|size|count|\w+Replicas"
)
_SERVER_COUNT_FIELDS = ("replicaCount", "instances", "members", "nodes")
"""The counts that are of running programs, and not of copies of data."""

_POD_SETTING = re.compile(
    r"requests|limits|affinity|tolerations|topologySpreadConstraints|env|securityContext|volumes"
    r"|serviceAccount(Name)?|priorityClassName|volumeClaim\w*|persistence|pod[A-Z]\w*|\w+Probe"
)
"""Matches the fields that configure pods, if they are not just numbers or flags."""

_SERVER_KIND = re.compile(r"(Cluster|Server|(?<!^Machine)(Deployment|Set)|Instance|Agent)$")
"""The endings of kinds whose replicas are, by convention, running programs."""


def find_pod_field(manifests: Manifests, resource: Resource) -> str:
    """Return the path of a field that shows that the resource has pods of its own, or ""."""
    if not _may_have_pods(resource):
        return ""
    for path, name, value in _spec_fields(resource):
        counts_pods = _is_count(name, value) and (
            name in _SERVER_COUNT_FIELDS or _counts_pods(manifests, resource)
        )
        if value and (counts_pods or _POD_FIELD.fullmatch(name)):
            return format_path(path)
    return ""


def may_have_services(manifests: Manifests, resource: Resource) -> bool:
    """Return whether the resource configures a Service or has pods, and so probably gets one."""
    if not _may_have_pods(resource):
        return False
    has_field = any(_SERVICE_FIELD.fullmatch(name) for _, name, _ in _spec_fields(resource))
    return has_field or bool(find_pod_field(manifests, resource))


def find_opaque_resource(manifests: Manifests, namespace: str) -> Resource | None:
    """Return a resource that may have pods in the namespace, although its spec counts nothing."""
    candidates = (e for e in manifests.resources if _may_have_pods(e) and may_run_in(e, namespace))
    for each in candidates:
        if not any(_is_count(name, value) for _, name, value in _spec_fields(each)):
            return each
    return None


def _is_count(name: str, value: Any) -> bool:
    return type(value) is int and bool(_REPLICA_COUNT_FIELD.fullmatch(name))


def _may_have_pods(resource: Resource) -> bool:
    return may_create_pods(resource.qualified_kind) and not is_gitops_kind(resource.qualified_kind)


def _spec_fields(resource: Resource) -> Iterator[tuple[tuple[str | int, ...], str, Any]]:
    """Yield the path, name and value of every field in the spec, at any depth."""
    for path, value in walk_values(resource.data.get("spec")):
        if path and isinstance(path[-1], str):
            yield ("spec", *path), path[-1], value


def _counts_pods(manifests: Manifests, resource: Resource) -> bool:
    """Return whether anything shows that the resource's replicas are pods."""
    has_pod_settings = any(
        (_POD_SETTING.fullmatch(name) and isinstance(value, dict | list | str))
        or (name == "storage" and isinstance(value, dict))
        for _, name, value in _spec_fields(resource)
    )
    selecting = (*manifests.of_kind("PodDisruptionBudget"), *manifests.of_kind("Service"))
    return (
        has_pod_settings
        or bool(_SERVER_KIND.search(resource.kind))
        or resource.kind.lower() == resource.qualified_kind.partition(".")[2].partition(".")[0]
        or _is_scalable(manifests, resource)
        or any(
            selector_refers_to(manifests, each, resource)
            and not selected_workloads(manifests, each)
            for each in selecting
        )
    )


def _is_scalable(manifests: Manifests, resource: Resource) -> bool:
    """Return whether the resource's kind has a scale subresource, or an autoscaler targets it."""
    return any(
        (each.metadata.namespace, target.kind, target.name)
        == (resource.namespace, resource.kind, resource.name)
        for each in manifests.of_kind("HorizontalPodAutoscaler")
        if (target := each.spec.scale_target_ref)
    ) or any(
        f"{crd.spec.names.kind}.{crd.spec.group}" == resource.qualified_kind
        and any("scale" in version.subresources for version in crd.spec.versions)
        for crd in manifests.of_kind("CustomResourceDefinition")
    )


def may_run_in(resource: Resource, namespace: str) -> bool:
    """Return whether the resource's pods may be in a namespace: its own, or one that it names."""
    named = (value for _, _, value in _spec_fields(resource))
    is_unscoped = not resource.get("metadata.namespace")
    return is_unscoped or namespace in (resource.namespace, *named)


def selector_refers_to(manifests: Manifests, obj: Any, resource: Resource) -> bool:
    """Return whether the selector of a Service or a budget looks meant for the resource's pods.

    Operators label pods with their API group, with the resource's kind or name, and with the labels
    that the resource lists. A word that is also in the name of a workload shows nothing.
    """
    namespace = obj.metadata.namespace
    selector = obj.spec.selector
    if not (selector and _may_have_pods(resource) and may_run_in(resource, namespace)):
        return False
    selector = LabelSelector(selector) if obj.kind == "Service" else selector
    labels = [*selector.match_labels.items()]
    labels += ((e.key, value) for e in selector.match_expressions for value in e.values or ("",))
    group = resource.qualified_kind.partition(".")[2]
    listed = [(name, value) for _, name, value in _spec_fields(resource)]
    workloads = [each.name for each in all_pod_sources(manifests) if each.namespace == namespace]
    words = [
        word
        for word in (resource.name, resource.kind.lower())
        if not any(_has_word(each, word) for each in workloads)
    ]
    return any(
        ("/" in key and f".{group}".endswith(f".{key.partition('/')[0]}"))
        or (key, value) in listed
        or any(_has_word(value.lower(), word) or key.lower() == word for word in words)
        for key, value in labels
    )


def _has_word(name: str, word: str) -> bool:
    return f"-{word}-" in f"-{name}-"
