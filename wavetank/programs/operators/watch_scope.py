"""Recognizes an operator that does not work because of the namespaces of its samples."""

from __future__ import annotations

from wavetank.core.errors import BadInput
from wavetank.model.api.namespace import SYSTEM_NAMESPACES
from wavetank.model.apiserver.routes import parse_api_path
from wavetank.programs.operators.cluster import OperatorCluster
from wavetank.programs.operators.manager import manager_in_config
from wavetank.programs.operators.request_text import format_names
from wavetank.programs.operators.status import custom_resources_in
from wavetank.programs.serve.fault_schedule import READ_CATEGORY


class OwnNamespaceError(BadInput):
    """The operator watches the namespace that it runs in, and no sample is there."""


def reject_unwatched_samples(name: str, cluster: OperatorCluster) -> None:
    """Raise ``BadInput`` if the operator lists its resources only where there are none."""
    resources = custom_resources_in(cluster.session.plane)
    used = {each.metadata.namespace for each in resources}
    watched = _listed_namespaces(cluster, {each.kind for each in resources})
    if not watched or not watched.isdisjoint({"", *used}):
        return
    manager = manager_in_config(cluster.config)
    error = OwnNamespaceError if manager and manager.namespace in watched else BadInput
    raise error(
        f"{name}: the operator watches only namespace {format_names(sorted(watched))}, but the "
        f"samples are in {format_names(sorted(used))}; set their metadata.namespace, or pass "
        f"--namespace {min(watched)} if they have none"
    )


def describe_bare_namespaces(cluster: OperatorCluster) -> str:
    """Return a hint for an error if the operator may mean to create a sample's Namespace, or ""."""
    used = {each.metadata.namespace for each in custom_resources_in(cluster.session.plane)}
    paths = {where.partition(" ")[2].partition("?")[0] for _, where in cluster.fate.counts}
    bare = [
        meta.name
        for meta in (each.metadata for each in cluster.config.objects if each.kind == "Namespace")
        if meta.name in used.difference(SYSTEM_NAMESPACES)
        and f"/api/v1/namespaces/{meta.name}" in paths
        and set(meta.labels) <= {"kubernetes.io/metadata.name"}
    ]
    if not bare:
        return ""
    return (
        f"; the cause may be that Namespace {format_names(bare)} exists from the start, without "
        "labels: if the operator should create it, leave out the samples in it"
    )


def _listed_namespaces(cluster: OperatorCluster, kinds: set[str]) -> set[str]:
    """Return the namespaces in which the operator has read these kinds; "" stands for all."""
    specs = (each.spec for each in cluster.session.plane.objects("CustomResourceDefinition"))
    resources = {(s.group, s.names.plural) for s in specs if f"{s.names.kind}.{s.group}" in kinds}
    reads = (where for category, where in cluster.fate.counts if category == READ_CATEGORY)
    paths = (parse_api_path(each.partition(" ")[2].partition("?")[0]) for each in reads)
    return {
        path.parts[1] if path.within != path.parts else ""
        for path in paths
        if path is not None and (path.group, path.plural) in resources
    }
