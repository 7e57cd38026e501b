"""Detects where a built-in controller or the kubelet was kinder in a run than in Kubernetes."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from wavetank.invariants.kube.oracle.names import (
    KUBELET_PREFIX,
    SCHEDULER_PROCESS,
    is_built_in_process,
)
from wavetank.manifests.inventory.workloads import pod_selector_of
from wavetank.model.api.meta import condition, controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import matches
from wavetank.model.cluster.hash_selectors import selects_by_hash
from wavetank.model.controllers.new_replica_set import POD_TEMPLATE_HASH_LABEL
from wavetank.model.controllers.replica_set import REPLICA_FAILURE
from wavetank.model.grouping import group_pairs
from wavetank.stateful.differences.history import RunHistory

MAX_PODS_AT_ONCE = 130
"""The pods that a real controller creates or deletes in 5 s: a burst of 30, then 20 a second."""

MAX_UPDATES_AT_ONCE = 230
"""The requests of a real controller in 10 s."""

MAX_REJECTED_AT_ONCE = 15
"""The keys that a real work queue retries ten times in 5 s: a burst of 100, then ten a second."""

_POD_OWNER_KINDS = ("ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job")


def bursts_of_pods(history: RunHistory) -> Iterator[str]:
    """Yield a cause if one built-in controller created or deleted too many pods in one second."""
    bursts: defaultdict[tuple[object, ...], set[str]] = defaultdict(set)
    for old, new in history.writes(Pod.kind):
        meta = new.metadata
        if (owner := controller_of(new)) and owner.kind in _POD_OWNER_KINDS:
            if old is None:
                bursts["created", owner.kind, meta.creation_timestamp].add(meta.uid)
            elif is_deleting(new) and not is_deleting(old):
                bursts["deleted", owner.kind, meta.deletion_timestamp].add(meta.uid)
    if any(len(each) > MAX_PODS_AT_ONCE for each in bursts.values()):
        yield (
            f"over {MAX_PODS_AT_ONCE} pods were created or deleted at once; a real controller "
            "handles 20 a second, so allow for that in deadlines"
        )


def bursts_of_updates(history: RunHistory) -> Iterator[str]:
    """Yield a cause if one built-in controller updated too many objects in one second."""
    if history.most_updates_between_leases() <= MAX_UPDATES_AT_ONCE:
        return  # this spares the replay
    bursts: defaultdict[tuple[str, str, int], set[str]] = defaultdict(set)
    for plane, event in history.events:
        if event.verb == "updated" and _is_in_controller_manager(event.by):
            bursts[event.by, event.kind, plane.clock].add(event.uid)
    for kind in {kind for (_, kind, _), uids in bursts.items() if len(uids) > MAX_UPDATES_AT_ONCE}:
        yield (
            f"a controller updated over {MAX_UPDATES_AT_ONCE} {kind} objects at once; a real one "
            "sends 20 requests a second, so allow for that in deadlines"
        )


def _is_in_controller_manager(process: str) -> bool:
    is_own_program = process.startswith((KUBELET_PREFIX, SCHEDULER_PROCESS))
    return is_built_in_process(process) and not is_own_program


def bursts_of_retries(history: RunHistory) -> Iterator[str]:
    """Yield a cause if too many ReplicaSets began to retry their pods in one second."""
    bursts: defaultdict[int | None, set[str]] = defaultdict(set)
    for old, new in history.writes("ReplicaSet"):
        failure = condition(new.status.conditions, REPLICA_FAILURE)
        if failure is None or old is None:
            continue
        if condition(old.status.conditions, REPLICA_FAILURE) is None:
            bursts[failure.last_transition_time].add(new.metadata.uid)
    if any(len(each) > MAX_REJECTED_AT_ONCE for each in bursts.values()):
        yield (
            f"the pods of over {MAX_REJECTED_AT_ONCE} ReplicaSets were rejected at once; a real "
            "controller retries only ten a second, so allow for that in deadlines"
        )


def colliding_names(history: RunHistory) -> Iterator[str]:
    """Yield a cause for each object that meets a hash or a name which only the model repeats."""
    yield from _shared_hashes(history)
    yield from _taken_names(history)


def _shared_hashes(history: RunHistory) -> Iterator[str]:
    for old, obj in (*history.writes("Service"), *history.writes("PodDisruptionBudget")):
        selector = pod_selector_of(obj)
        if not selects_by_hash(selector) or (old and pod_selector_of(old) == selector):
            continue
        names_by_hash = group_pairs(
            (each.spec.template.labels.get(POD_TEMPLATE_HASH_LABEL), each.metadata.name)
            for each in history.end.stored_objects("ReplicaSet")
            if each.metadata.namespace == obj.metadata.namespace
            and each.spec.replicas
            and matches(selector, each.spec.template.labels)
        )
        for names in (each for each in names_by_hash.values() if len(each) > 1):
            yield (
                f"{obj.kind} {key_of(obj)} selects the ReplicaSets {' and '.join(names)}, which "
                f"share a {POD_TEMPLATE_HASH_LABEL} only in the model; add a Service that "
                "selects both to the manifests, or select another label"
            )


def _taken_names(history: RunHistory) -> Iterator[str]:
    for old, obj in history.writes("StatefulSet"):
        if old is not None and old.spec.replicas == obj.spec.replicas:
            continue
        first = obj.spec.ordinals.start if obj.spec.ordinals else 0
        for ordinal in range(first, first + obj.spec.replicas):
            key = f"{key_of(obj)}-{ordinal}"
            pod = history.end.stored_object(Pod.kind, key)
            if pod and (owner := controller_of(pod)) and owner.kind != obj.kind:
                yield (
                    f"StatefulSet {key_of(obj)} needs the name of pod {key}, which in Kubernetes "
                    f"would be random; rename it or {owner.kind} {owner.name}"
                )
