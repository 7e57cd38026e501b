"""Which pods a ReplicaSet deletes first when it has too many.

Models ``ActivePodsWithRanks`` of ``controller_utils.go``. Rules of this file: it ranks plain
:class:`Candidate` values; equal candidates stay in the order given (the callers give pods by
name). The ranks on a node are computed once, before any pod is gone: that k victims may all come
from one node is how it is (kubernetes/kubernetes#111443).

Times are seconds of the controller's clock. Ages in powers of two are what Kubernetes 1.22
added: of two pods of about the same age either may go, by uid. The ``1.20`` profile compares
times exactly and knows no deletion cost.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from math import inf

from attrs import frozen

from wavetank.model.api.pod import Pod
from wavetank.model.evolve import evolve
from wavetank.model.sorts import NodeName, ObjectName, Uid

DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
"""The annotation by which users say which pods to keep."""

_NANOSECONDS = 1_000_000_000


@frozen
class Candidate:
    """What the ranking reads of one pod.

    ``ready_since`` is None when the pod is not ready, 0 when it is and nobody noted since when;
    ``created`` is 0 when unknown. ``related`` counts the active pods on its node that belong to the
    same Deployment. ``cost`` is the annotation ``pod-deletion-cost``. ``name``, ``uid``: the pod's.
    ``node_name``: "" while it is not bound. ``phase``: of its status. ``restarts``: of its
    containers, the most of any.
    """

    name: ObjectName
    node_name: NodeName
    phase: str
    ready_since: int | None
    cost: int
    restarts: int
    created: int
    uid: Uid
    related: int = 0


def ranked(pods: Sequence[Pod], related: Iterable[Pod] = (), now: int | None = None) -> list[Pod]:
    """The pods, first to be deleted first. ``related``: the active ones of the same Deployment.

    ``now``: see :func:`rank_for_deletion`. Jobs give neither (``ActivePods``).
    """
    by_name = {pod.metadata.name: pod for pod in pods}
    candidates = with_related(map(_candidate_of, pods), (pod.spec.node_name for pod in related))
    return [by_name[each.name] for each in rank_for_deletion(candidates, now)]


def _candidate_of(pod: Pod) -> Candidate:
    status, cost = pod.status, pod.metadata.annotations.get(DELETION_COST, "")
    return Candidate(
        name=pod.metadata.name,
        node_name=pod.spec.node_name,
        phase=status.phase,
        ready_since=(status.ready_since or 0) if status.ready else None,
        cost=int(cost) if cost.removeprefix("-").isdecimal() else 0,
        restarts=status.restart_count,
        created=pod.metadata.creation_timestamp,
        uid=pod.metadata.uid,
    )


def with_related(
    candidates: Iterable[Candidate], active_on: Iterable[str]
) -> tuple[Candidate, ...]:
    """The candidates with ``related`` counted; ``active_on`` names each related pod's node."""
    count = Counter(active_on)
    return tuple(evolve(c, related=count[c.node_name]) for c in candidates)


def rank_for_deletion(
    candidates: Sequence[Candidate], now: int | None = None
) -> tuple[Candidate, ...]:
    """The candidates, first to be deleted first.

    ``now`` compares ages in powers of two, as current releases do; None compares exactly (1.20).
    """
    return tuple(sorted(candidates, key=lambda candidate: deletion_key(candidate, now)))


def deletion_key(candidate: Candidate, now: int | None = None) -> tuple[object, ...]:
    """What orders the candidates: the first component that differs decides.

    Unassigned first, then pending before unknown before running, not ready before ready, cheap
    before dear, crowded node before lonely one, ready more recently, more restarts, younger.
    """
    return (
        bool(candidate.node_name),
        candidate.phase == "Running",
        candidate.phase == "Unknown",
        candidate.ready_since is not None,
        candidate.cost if now is not None else 0,
        -candidate.related,
        _recent(candidate.ready_since, now),
        -candidate.restarts,
        _recent(candidate.created, now),
        candidate.uid if now is not None else "",
    )


def _recent(moment: int | None, now: int | None) -> float:
    """Smaller for a more recent moment; an unknown one (0) counts as the most recent."""
    if not moment:
        return -inf
    return -moment if now is None else (max(0, now - moment) * _NANOSECONDS).bit_length()
