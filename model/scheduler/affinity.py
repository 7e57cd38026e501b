"""InterPodAffinity plugin: pod affinity and anti-affinity.

Models ``plugins/interpodaffinity``. Existing pods are first counted per *domain* (a value of the
topology label). Filtering a node then only looks up that node's own domains.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TypeAlias

from wavetank.model.api.pod import Pod
from wavetank.model.identity_cache import once
from wavetank.model.scheduler.affinity_terms import (
    AWAY,
    NEAR,
    PREFERRED,
    Namespaces,
    Term,
    terms_of,
)
from wavetank.model.scheduler.node_aggregates import tally
from wavetank.model.scheduler.rejection import Refusal, never
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot
from wavetank.model.values import frozen

Domains: TypeAlias = tuple[str, Mapping[str, int]]
"""A topology key, and the number of pods for each of its values."""

TOO_FAR = never("node(s) didn't match pod affinity rules")
TOO_NEAR = Refusal(("node(s) didn't match pod anti-affinity rules",))
NOT_WANTED = Refusal(("node(s) didn't satisfy existing pods anti-affinity rules",))


@frozen
class Counts:
    """PreFilter state for one pod: existing pods by domain, with one entry per term.

    - ``forbidden``: pods whose anti-affinity matches this pod.
    - ``near``: pods that match all of this pod's required affinity terms.
    - ``away``: pods that match one of this pod's anti-affinity terms.
    - ``is_first``: no pod matches the affinity terms yet, and this pod matches them itself.
    """

    forbidden: tuple[Domains, ...]
    near: tuple[Domains, ...]
    away: tuple[Domains, ...]
    is_first: bool


def count(pod: Pod, snapshot: Snapshot) -> Counts | None:
    """PreFilter: count the relevant pods. Return None if no required term involves this pod."""
    own, others = terms_of(pod), _terms_about(pod, snapshot)
    if not own and not others:
        return None
    wanted = tuple(term for term in own if term.sort == NEAR)
    near = tuple(_spoken_of(wanted, term.topology_key, snapshot) for term in wanted)
    away = tuple(_spoken_of((t,), t.topology_key, snapshot) for t in own if t.sort == AWAY)
    forbidden = tuple(_having(term, snapshot) for term in others if term.sort == AWAY)
    matches_itself = all(term.is_about(pod, snapshot.namespaces) for term in wanted)
    is_first = matches_itself and not any(pods for _, pods in near)
    return Counts(forbidden, near, away, is_first) if forbidden or near or away else None


def inter_pod_affinity(pod: Pod, info: NodeInfo, counts: Counts) -> Refusal | None:
    """Filter: check required affinity and anti-affinity, including that of existing pods."""
    labels = info.node.metadata.labels
    for key, pods in counts.near:
        if key not in labels or not (counts.is_first or labels[key] in pods):
            return TOO_FAR
    for key, pods in counts.away:
        if labels.get(key) in pods:
            return TOO_NEAR
    for key, pods in counts.forbidden:
        if labels.get(key) in pods:
            return NOT_WANTED
    return None


def preferred_weights(
    pod: Pod, nodes: Sequence[NodeInfo], snapshot: Snapshot, required_weight: int
) -> list[int] | None:
    """Score: return each node's sum of the weights of the terms matched in its domains.

    ``required_weight`` is the weight given to an existing pod's required affinity. Return None if
    no term applies.
    """
    weighted = [
        (term.weight, _spoken_of((term,), term.topology_key, snapshot))
        for term in terms_of(pod)
        if term.sort == PREFERRED
    ]
    weighted += [
        (required_weight if term.sort == NEAR else term.weight, _having(term, snapshot))
        for term in _terms_about(pod, snapshot)
        if term.sort != AWAY
    ]
    if not weighted:
        return None
    raw = [0] * len(nodes)
    for weight, (key, pods) in weighted:
        for index, info in enumerate(nodes):
            domain = info.node.metadata.labels.get(key)
            if domain is not None:
                raw[index] += weight * pods.get(domain, 0)
    return raw


@once
def _terms_about(pod: Pod, snapshot: Snapshot) -> list[Term]:
    """Return the distinct terms of existing pods that match this pod."""
    if not snapshot.has_affinity:
        return []
    terms, values = tally(_terms_on, None, snapshot.nodes), set(pod.metadata.labels.values())
    return [t for t in terms if t.values <= values and t.is_about(pod, snapshot.namespaces)]


def _terms_on(_: None, info: NodeInfo) -> Iterable[tuple[Term, int]]:
    return info.terms.items()


def _having(term: Term, snapshot: Snapshot) -> Domains:
    """Count the pods that have this term, by domain."""
    return term.topology_key, tally(_having_on, term, snapshot.nodes)


def _having_on(term: Term, info: NodeInfo) -> Iterable[tuple[str, int]]:
    number = info.terms.get(term, 0)
    domain = info.node.metadata.labels.get(term.topology_key) if number else None
    return () if domain is None else ((domain, number),)


def _spoken_of(terms: tuple[Term, ...], key: str, snapshot: Snapshot) -> Domains:
    """Count the pods that match all of these terms, by domain."""
    return key, tally(_spoken_of_on, (terms, key, snapshot.namespaces), snapshot.nodes)


def _spoken_of_on(
    query: tuple[tuple[Term, ...], str, Namespaces], info: NodeInfo
) -> Iterable[tuple[str, int]]:
    terms, key, namespaces = query
    pods = info.labelled(terms[0].selector)
    if not pods or key not in info.node.metadata.labels:
        return ()
    for term in terms:
        pods = [pod for pod in pods if term.is_about(pod, namespaces)]
    return ((info.node.metadata.labels[key], len(pods)),)
