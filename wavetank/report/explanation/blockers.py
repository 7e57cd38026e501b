"""The other object that is in a workload's way: a neighbour, a budget, or a webhook's backend.

A closed node or a deleted object is named by the disturbance that closed or deleted it.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence

from attrs import evolve

from wavetank.invariants.plurals import format_count, join_first
from wavetank.manifests.inventory.workloads import kind_and_key_of
from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.node import Node, matches_required_node_affinity
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.selectors import find_untolerated_taint
from wavetank.model.api.volume_attachment import pod_claim_keys
from wavetank.model.apiserver.admission.quota_usage import (
    entry_applies_to_kind,
    format_quota_entries,
    matches_quota_scopes,
    quota_usage_of,
)
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.cluster_import import is_node_unreachable
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.grouping import group_pairs
from wavetank.model.interface import Action
from wavetank.model.machines.host_ports import host_ports
from wavetank.model.scheduler.affinity import (
    ANTI_AFFINITY_MISMATCH,
    EXISTING_ANTI_AFFINITY_MISMATCH,
    filter_inter_pod_affinity,
    pre_filter_pod_affinity,
)
from wavetank.model.scheduler.filters import filter_node_ports
from wavetank.model.scheduler.snapshot import snapshot_of_objects
from wavetank.report.explanation.autoscalers import autoscaler_of
from wavetank.report.explanation.budgets import explain_refused_eviction
from wavetank.report.explanation.cascades import with_cascade
from wavetank.report.explanation.causes import (
    Cause,
    CauseKind,
    display_name,
    object_cause,
    object_named,
    template_cause,
    workload_of,
)
from wavetank.report.explanation.deletions import explain_scaling, last_spec_change
from wavetank.report.explanation.history import History
from wavetank.report.explanation.node_choice import eligible_nodes
from wavetank.report.explanation.rejections import failing_webhook_service
from wavetank.report.explanation.scheduling import explain_shortage, lacking_resources
from wavetank.report.explanation.services import explain_service
from wavetank.report.explanation.workloads import desired_pods, is_pod_ready

_AFFINITY_CONFLICTS: dict[object, tuple[str, str]] = {
    ANTI_AFFINITY_MISMATCH: ("its podAntiAffinity selects them", ""),
    EXISTING_ANTI_AFFINITY_MISMATCH: (
        "their podAntiAffinity selects it",
        "spec.affinity.podAntiAffinity",
    ),
}
"""For each refusal of a node, its reason and the neighbour's field that is responsible."""

_MISSING_OBJECT = re.compile(r'(\w+) "([^"]+)" not found')

_PORT_CONFLICT = ("they use its host port", "spec.containers[0].ports")


def with_blockers(history: History, causes: Sequence[Cause]) -> tuple[Cause, ...]:
    """Return the causes with their ``details`` and ``preconditions``. Nothing is said twice."""
    known = {each.identity for each in causes}
    detailed = []
    for cause in causes:
        details = {e.identity: e for e in _find_blockers(history, cause) if e.identity not in known}
        known.update(details)
        needed = tuple(_find_preconditions(history, cause))
        detailed.append(evolve(cause, details=tuple(details.values()), preconditions=needed))
    return tuple(detailed)


def _find_blockers(history: History, cause: Cause) -> Iterator[Cause]:
    plane = history.plane
    pod = plane.stored_object(Pod.kind, cause.pod) if cause.pod else None
    if service := failing_webhook_service(plane, cause):
        yield from with_cascade(history, explain_service(history, service, is_pod_ready))
    elif cause.kind is CauseKind.CAPACITY_TAKEN and cause.about:
        yield from _explain_growth(history, cause.about)
    elif cause.kind is CauseKind.REJECTED:
        yield from _with_growth(history, _explain_full_quota(plane, cause))
    elif pod and cause.kind is CauseKind.UNSCHEDULABLE:
        yield from _explain_taken_nodes(history, pod, cause.message)
    elif pod and cause.kind is CauseKind.WAITING and cause.volume_holder:
        yield from _explain_volume_users(plane, pod)


def _explain_taken_nodes(history: History, pod: Pod, message: str) -> Iterator[Cause]:
    """Yield the other workloads behind the scheduler's ``message`` about a pod."""
    plane = history.plane
    if "anti-affinity" in message or "free ports" in message:
        for name, pods in _other_workloads(plane, pod).items():
            yield from _with_growth(history, _explain_conflict(plane, pod, name, pods))
    for resource in lacking_resources(pod, message)[:1]:
        yield from explain_shortage(plane, pod, resource, by_others=True)
    if "ReadWriteOncePod" in message:
        yield from _explain_volume_users(plane, pod)
    if "were unschedulable" in message:  # a blocked drain keeps its node cordoned
        for node in eligible_nodes(plane, pod):
            for resident in plane.pods_on_node(node):
                yield from explain_refused_eviction(history, resident)


def _other_workloads(plane: ControlPlane, pod: Pod) -> dict[str, list[Pod]]:
    """Return the pods that occupy a node, by workload, except those of the pod's own."""
    placed = (e for e in plane.stored_objects(Pod.kind) if e.spec.node_name and not is_terminal(e))
    by_workload = group_pairs((workload_of(plane, each), each) for each in placed)
    by_workload.pop(workload_of(plane, pod), None)
    return by_workload


def _explain_conflict(plane: ControlPlane, pod: Pod, name: str, pods: list[Pod]) -> Iterator[Cause]:
    """Yield the nodes that the scheduler would refuse a pod if only these ``pods`` existed."""
    others = (*plane.stored_objects("Node"), *plane.stored_objects("Namespace"))
    snapshot = snapshot_of_objects((*pods, *others))
    counts = pre_filter_pod_affinity(pod, snapshot)
    candidates = {
        each.metadata.name
        for each in eligible_nodes(plane, pod)
        if not find_untolerated_taint(each.spec.taints, pod.spec.tolerations)
    }
    refused = group_pairs(
        (
            filter_node_ports(pod, info, host_ports(pod))
            or (counts and filter_inter_pod_affinity(pod, info, evolve(counts, near=()))),
            info.name,
        )
        for info in snapshot.nodes
        if info.name in candidates
    )
    refused.pop(None, None)
    for refusal, nodes in refused.items():
        why, field = _AFFINITY_CONFLICTS.get(refusal, _PORT_CONFLICT)
        text = f"the pods of {display_name(name)} keep it off {join_first(sorted(nodes))}: {why}"
        yield evolve(
            template_cause(CauseKind.CAPACITY_TAKEN, plane, pods[0], text, field), about=name
        )


def _explain_volume_users(plane: ControlPlane, pod: Pod) -> Iterator[Cause]:
    for name, pods in _other_workloads(plane, pod).items():
        for other in pods:
            for key in sorted({*pod_claim_keys(other)} & {*pod_claim_keys(pod)}):
                owner = "" if name.startswith("Pod ") else f" of {display_name(name)}"
                text = (
                    f"pod {other.metadata.name}{owner} uses the claim {key.partition('/')[2]} on "
                    f"{other.spec.node_name}"
                )
                yield template_cause(CauseKind.CAPACITY_TAKEN, plane, other, text, "spec.volumes")


def _explain_full_quota(plane: ControlPlane, cause: Cause) -> Iterator[Cause]:
    """Yield the other workload that uses the most of the first entry that a request exceeds."""
    found = re.search(r"exceeded quota: .*?requested: ([^=]+)=", cause.message)
    quota = object_named(plane, cause.about)
    if found is None or quota is None:
        return
    entry = found[1]
    used = Counter[str]()
    finished = Counter[str]()
    for row in (each for each in KINDS.values() if entry_applies_to_kind(entry, each)):
        for obj in plane.stored_objects(row.kind):
            is_charged = obj.metadata.namespace == quota.metadata.namespace
            amount = quota_usage_of(obj, row).get(entry, 0)
            if amount and is_charged and matches_quota_scopes(quota, obj):
                used[workload_of(plane, obj)] += amount
                finished[workload_of(plane, obj)] += isinstance(obj, Pod) and is_terminal(obj)
    del used[cause.workload]
    for name, amount in used.most_common(1):
        text = f"{display_name(name)} uses {entry}={format_quota_entries({entry: amount})[entry]}"
        if finished[name]:
            text += f", and keeps {format_count(finished[name], 'finished pod')}"
        yield Cause(kind=CauseKind.CAPACITY_TAKEN, text=text, workload=name, about=name)


def _with_growth(history: History, causes: Iterator[Cause]) -> Iterator[Cause]:
    for cause in causes:
        yield cause
        yield from _explain_growth(history, cause.about)


def _explain_growth(history: History, name: str) -> Iterator[Cause]:
    """Yield who has given a workload more replicas, in this run or by autoscaling before it."""
    plane = history.plane
    workload = object_named(plane, name)
    scaler = autoscaler_of(plane, name)
    if (replicas := desired_pods(workload)) is None:
        return
    scaled = last_spec_change(history, workload, "replicas")
    if scaled and scaled[1].before.spec.replicas < replicas:
        yield explain_scaling(history, *scaled)
    elif scaler is not None and replicas > scaler.spec.min_replicas:
        text = (
            f"{display_name(kind_and_key_of(scaler))} keeps {replicas} replicas of "
            f"{display_name(name)}; its maxReplicas is {scaler.spec.max_replicas}"
        )
        yield object_cause(CauseKind.SCALED, plane, scaler, text, "spec.maxReplicas", workload=name)


def _find_preconditions(history: History, cause: Cause) -> Iterator[Action]:
    """Yield the disturbances that have closed a Pending pod's nodes, or deleted what it needs."""
    plane = history.plane
    found: list[Action | None] = []
    pod = plane.stored_object(Pod.kind, cause.pod) if cause.pod else None
    if missing := _MISSING_OBJECT.search(cause.message):
        found.append(_deletion_of(history, missing[1], missing[2]))
    elif pod and cause.kind is CauseKind.UNSCHEDULABLE:
        nodes = (
            e for e in plane.stored_objects(Node.kind) if matches_required_node_affinity(pod, e)
        )
        found += (_closure_of(history, each, pod) for each in nodes)
    return (each for each in found if each is not None)


def _deletion_of(history: History, kind: str, name: str) -> Action | None:
    for index, write in history.observations(ApiEvent):
        if write.kind.lower() == kind.lower() and write.key.rpartition("/")[2] == name:
            is_gone = history.plane.stored_object(write.kind, write.key) is None
            return history.operation_behind(index, write) if is_gone else None
    return None


def _closure_of(history: History, node: Node, pod: Pod) -> Action | None:
    """Return the disturbance since which a node does not accept a pod, or None."""
    name = node.metadata.name

    def is_connected(plane: ControlPlane) -> bool:
        is_away = name in plane.cut or name in plane.worker_stops
        return name in plane.machines and plane.has_power(name) and not is_away

    def is_closed(version: Node) -> bool:
        taint = find_untolerated_taint(version.spec.taints, pod.spec.tolerations)
        return version.spec.unschedulable or taint is not None

    if not is_closed(node):
        return None
    if is_node_unreachable(node):
        return history.disturbance_that_changed(is_connected)
    for index, write in history.updates(node):
        if not is_closed(write.before):
            return history.operation_behind(index, write)
    return None
