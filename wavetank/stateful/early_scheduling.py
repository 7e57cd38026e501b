"""Finds the pods that a real scheduler may have left pending for longer than the model did."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.manifests.inventory.differences import TOLERATED_SECONDS
from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.api.node import Node, matches_required_node_affinity
from wavetank.model.api.pod import Pod, has_scheduling_gates, is_terminal
from wavetank.model.api.selectors import matches
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.affinity_terms import (
    REQUIRED_AFFINITY,
    REQUIRED_ANTI_AFFINITY,
    ResolvedAffinityTerm,
    pod_affinity_terms,
)
from wavetank.model.scheduler.filters import filter_node_resources_fit, pre_filter_node_resources
from wavetank.model.scheduler.snapshot import NodeInfo, with_pods
from wavetank.stateful.write_history import Write, WriteHistory

_NOT_REQUEUED = (
    "a pod recovered early from being blocked by inter-pod affinity; Kubernetes 1.34 misses the "
    "change that unblocked it, so allow another 330 s in deadlines"
)
_FIRST_NODE = (
    "a pod recovered early from a cluster without nodes; a real scheduler backs off, so allow "
    "another 10 s in deadlines"
)
_NOMINATED = (
    "a preempting pod recovered early, because its anti-affinity kept another pod off its node; "
    "Kubernetes may bind that pod first, so allow for a second preemption in deadlines"
)
_TIE = (
    "a pending pod recovered early by taking the room that a pod of equal priority waited for; "
    "Kubernetes may choose the other one, so set priorities if the order matters"
)


class EarlyScheduling:
    """Follows the pending pods through a history."""

    def __init__(self, history: WriteHistory) -> None:
        self._history = history
        pods = history.objects(Pod.kind)
        self._pending = {uid: pod for uid, pod in pods.items() if not pod.spec.node_name}
        namespaces = history.end.stored_objects("Namespace")
        self._namespace_labels = FrozenMap((key_of(e), e.metadata.labels) for e in namespaces)
        self._warning_if_bound: dict[str, str] = {}
        self._cached_terms: dict[tuple[str, str], list[ResolvedAffinityTerm]] = {}
        self._lost_tie_at: dict[str, int] = {}

    def check(self, write: Write) -> Iterator[str]:
        """Yield the warnings for the history's current write."""
        old, new, is_removal = write
        if new.kind == Node.kind and not self._history.objects(Node.kind):
            self._warning_if_bound = dict.fromkeys(self._pending, _FIRST_NODE)
        if new.kind != Pod.kind:
            return
        uid = new.metadata.uid
        if not (new.spec.node_name or is_removal):
            self._pending[uid] = new
            if old is None:
                nominated = (e for e in self._pending.values() if e.status.nominated_node_name)
                if any(self._repels(e, new) and not self._repels(new, e) for e in nominated):
                    yield _NOMINATED
        elif self._pending.pop(uid, None):
            now = self._history.now
            if now - self._lost_tie_at.pop(uid, now) > TOLERATED_SECONDS:
                yield _TIE
            if not is_removal and now > new.metadata.creation_timestamp:
                self._note_ties(new)
                if warning := self._warning_if_bound.get(uid):
                    yield warning
        before = _if_placed(old)
        after = None if is_removal else _if_placed(new)
        if (before and before.metadata.labels) != (after and after.metadata.labels):
            for each in self._pending.values():
                if before or (each.spec.affinity and each.spec.affinity.pod):
                    self._note_requeue(each, before, after)

    def check_end(self) -> Iterator[str]:
        """Yield a warning if the loser of a tie is still pending."""
        if any(self._history.end.clock - e > TOLERATED_SECONDS for e in self._lost_tie_at.values()):
            yield _TIE

    def _note_requeue(self, pod: Pod, before: Pod | None, after: Pod | None) -> None:
        """Note whether a real scheduler notices a change of another pod that unblocks ``pod``."""
        was_repelled, is_repelled = (
            e and (self._repels(pod, e) or self._repels(e, pod)) for e in (before, after)
        )
        wanted = self._terms(pod, REQUIRED_AFFINITY)
        if before and was_repelled and not is_repelled:
            is_noticed = _matches_hint(self._terms(pod, REQUIRED_ANTI_AFFINITY), before)
        elif after and any(each.is_about(after, self._namespace_labels) for each in wanted):
            is_noticed = _matches_hint(wanted, after)
        else:
            return
        self._warning_if_bound[pod.metadata.uid] = "" if is_noticed else _NOT_REQUEUED

    def _terms(self, pod: Pod, sort: str) -> list[ResolvedAffinityTerm]:
        key = pod.metadata.uid, sort
        if key not in self._cached_terms:
            self._cached_terms[key] = [e for e in pod_affinity_terms(pod) if e.sort == sort]
        return self._cached_terms[key]

    def _repels(self, pod: Pod, other: Pod) -> bool:
        terms = self._terms(pod, REQUIRED_ANTI_AFFINITY)
        return any(each.is_about(other, self._namespace_labels) for each in terms)

    def _note_ties(self, winner: Pod) -> None:
        """Note the pending pods of other workloads that fit the winner's node only without it."""
        node = self._history.end.stored_object(Node.kind, winner.spec.node_name)
        if node is None or not self._pending:
            return
        pods = self._history.objects(Pod.kind).values()
        placed = tuple(e for e in pods if e.spec.node_name == node.metadata.name and _if_placed(e))
        before = with_pods(NodeInfo(node), placed)
        after = with_pods(before, (winner,))
        owner = controller_of(winner)
        for uid, pod in self._pending.items():
            if pod.spec.priority != winner.spec.priority or (owner and owner == controller_of(pod)):
                continue
            if has_scheduling_gates(pod) or pod.spec.scheduler_name != winner.spec.scheduler_name:
                continue
            has_lost_room = _fits(pod, before) and not _fits(pod, after)
            if has_lost_room and not any(self._repels(pod, each) for each in placed):
                self._lost_tie_at.setdefault(uid, self._history.now)


def _fits(pod: Pod, info: NodeInfo) -> bool:
    refusal = filter_node_resources_fit(pod, info, pre_filter_node_resources(pod, ()))
    return refusal is None and matches_required_node_affinity(pod, info.node)


def _if_placed(pod: Pod | None) -> Pod | None:
    return pod if pod and pod.spec.node_name and not is_terminal(pod) else None


def _matches_hint(terms: list[ResolvedAffinityTerm], other: Pod) -> bool:
    """In 1.34, the other pod must match all terms, and its namespace counts as unlabelled.

    See ``isSchedulableAfterPodChange`` in plugins/interpodaffinity/plugin.go.
    """
    return bool(terms) and all(
        matches(each.selector, other.metadata.labels)
        and (other.metadata.namespace in each.namespaces or matches(each.namespace_selector, {}))
        for each in terms
    )
