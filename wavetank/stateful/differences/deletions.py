"""Detects objects that the model's components have deleted, and that Kubernetes keeps."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.kube.oracle.names import (
    GARBAGE_COLLECTORS,
    KUBELET_PREFIX,
    is_built_in_process,
)
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import MIRROR_ANNOTATION, Pod, is_terminal
from wavetank.model.apiserver.deletion import FOREGROUND_FINALIZER
from wavetank.model.apiserver.requests import Delete
from wavetank.model.kubelet.static_pods import static_pods
from wavetank.search.reduction.slicing import STAND_IN_NAMESPACE
from wavetank.stateful.differences.history import RunHistory


def late_dependents(history: RunHistory) -> Iterator[str]:
    """Yield a cause for each dependent that was added to a waiting owner, and collected at once.

    Upstream's graph builder queues a new dependent only if its owner is not in the graph. The
    owner is processed again when it, or another of its dependents, changes.
    """
    if not _has_dependent_of_waiting_owner(history):
        return  # this spares the replay
    waiting_since: dict[str, int] = {}
    owner_of_late: dict[str, str] = {}
    for _, event in history.events:
        owners = _owner_uids(event.obj)
        is_collected = event.writer in GARBAGE_COLLECTORS and isinstance(event.request, Delete)
        if is_collected and event.uid in owner_of_late:
            del owner_of_late[event.uid]
            yield (
                f"{event.kind} {event.key} was created during its owner's foreground deletion, and "
                "deleted; Kubernetes keeps both until the owner or another dependent changes"
            )
        if event.verb == "created":
            for owner in owners:
                is_late = waiting_since.get(owner, event.at) < event.at
                if is_late and not is_built_in_process(event.writer):
                    owner_of_late[event.uid] = owner
        elif event.uid not in owner_of_late:
            changed = {event.uid, *owners}
            owner_of_late = {uid: e for uid, e in owner_of_late.items() if e not in changed}
        if event.verb != "deleted" and _waits_for_dependents(event.obj):
            waiting_since.setdefault(event.uid, event.at)
        else:
            waiting_since.pop(event.uid, None)


def _has_dependent_of_waiting_owner(history: RunHistory) -> bool:
    waiting = set()
    for old, new in history.all_writes:
        if _waits_for_dependents(new):
            waiting.add(new.metadata.uid)
        elif waiting and old is None and not waiting.isdisjoint(_owner_uids(new)):
            return True
    return False


def _waits_for_dependents(obj: Any) -> bool:
    return FOREGROUND_FINALIZER in obj.metadata.finalizers and is_deleting(obj)


def _owner_uids(obj: Any) -> list[str]:
    return [each.uid for each in obj.metadata.owner_references]


def replaced_mirror_pods(history: RunHistory) -> Iterator[str]:
    """Yield a cause for each pod that a kubelet has deleted to create a mirror pod in its place.

    Upstream's ``tryReconcileMirrorPods`` replaces only a mirror pod that is being deleted, or that
    mirrors another version of the static pod.
    """
    configured = history.end.config.static_pods
    pods = tuple(each for each in configured if each.metadata.namespace != STAND_IN_NAMESPACE)
    if not pods:
        return
    nodes = {each.spec.node_name for each in pods}
    hashes = {
        (each.metadata.namespace, each.metadata.name): each.metadata.annotations[MIRROR_ANNOTATION]
        for node in nodes
        for each in static_pods(pods, node)
    }

    def is_kept_upstream(pod: Any) -> bool:
        own_hash = hashes.get((pod.metadata.namespace, pod.metadata.name))
        if own_hash is None or is_deleting(pod):
            return False
        mirrored = pod.metadata.annotations.get(MIRROR_ANNOTATION)
        return mirrored is None or (mirrored == own_hash and is_terminal(pod))

    if not any(old and is_kept_upstream(old) for old, _ in history.writes(Pod.kind)):
        return  # this spares the replay
    for _, event in history.events:
        is_deletion = event.kind == Pod.kind and isinstance(event.request, Delete)
        is_by_kubelet = event.writer.startswith(KUBELET_PREFIX)
        if is_deletion and is_by_kubelet and is_kept_upstream(event.before or event.obj):
            yield (
                f"a kubelet has replaced pod {event.key} with a new mirror of its static pod; "
                "Kubernetes keeps the existing Pod object"
            )
