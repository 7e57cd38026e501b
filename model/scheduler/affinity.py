"""Inter-pod affinity: near which pods a pod runs, and which pods it keeps away from.

Models ``plugins/interpodaffinity``. Rules of this file: what runs already is counted before the
nodes are looked at, by the values of a node label (*domains*); a node then only looks its own up.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TypeAlias

from attrs import frozen

from wavetank.model.api.pod import Pod
from wavetank.model.same import once
from wavetank.model.scheduler.refusal import Refusal, never
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot
from wavetank.model.scheduler.tally import tally
from wavetank.model.scheduler.terms import AWAY, NEAR, PREFERRED, Namespaces, Term, terms_of

Domains: TypeAlias = tuple[str, Mapping[str, int]]
"""A label of nodes, and by its values a number of pods."""

TOO_FAR = never("node(s) didn't match pod affinity rules")
TOO_NEAR = Refusal(("node(s) didn't match pod anti-affinity rules",))
NOT_WANTED = Refusal(("node(s) didn't satisfy existing pods anti-affinity rules",))


@frozen
class Counts:
    """What runs where, as one pod sees it; one entry a term.

    ``forbidden``: pods that will not have this one near. ``near``: pods that all of its required
    affinity terms speak of. ``away``: pods that an anti-affinity term of it speaks of.
    ``is_first``: none of ``near`` runs anywhere, and it is such a pod itself.
    """

    forbidden: tuple[Domains, ...]
    near: tuple[Domains, ...]
    away: tuple[Domains, ...]
    is_first: bool


def count(pod: Pod, snapshot: Snapshot) -> Counts | None:
    """PreFilter; None where nothing is required, by the pod or of it."""
    own, others = terms_of(pod), _terms_about(pod, snapshot)
    if not own and not others:
        return None
    wanted = tuple(term for term in own if term.sort == NEAR)
    near = tuple(_spoken_of(wanted, term.topology_key, snapshot) for term in wanted)
    away = tuple(_spoken_of((t,), t.topology_key, snapshot) for t in own if t.sort == AWAY)
    forbidden = tuple(_having(term, snapshot) for term in others if term.sort == AWAY)
    is_such = all(term.is_about(pod, snapshot.namespaces) for term in wanted)
    is_first = is_such and not any(pods for _, pods in near)
    return Counts(forbidden, near, away, is_first) if forbidden or near or away else None


def inter_pod_affinity(pod: Pod, info: NodeInfo, counts: Counts) -> Refusal | None:
    """Required affinity and anti-affinity, the anti-affinity of those already there included."""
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
    """For each node the weights of the terms that speak of what runs in its domains.

    ``required_weight``: what the required affinity of a pod that is there counts. None without any.
    """
    weighed = [
        (term.weight, _spoken_of((term,), term.topology_key, snapshot))
        for term in terms_of(pod)
        if term.sort == PREFERRED
    ]
    weighed += [
        (required_weight if term.sort == NEAR else term.weight, _having(term, snapshot))
        for term in _terms_about(pod, snapshot)
        if term.sort != AWAY
    ]
    if not weighed:
        return None
    raw = [0] * len(nodes)
    for weight, (key, pods) in weighed:
        for at, info in enumerate(nodes):
            domain = info.node.metadata.labels.get(key)
            if domain is not None:
                raw[at] += weight * pods.get(domain, 0)
    return raw


@once
def _terms_about(pod: Pod, snapshot: Snapshot) -> list[Term]:
    """What pods that run say about this one, each term once."""
    if not snapshot.has_affinity:
        return []
    said, values = tally(_terms_on, None, snapshot.nodes), set(pod.metadata.labels.values())
    return [t for t in said if t.values <= values and t.is_about(pod, snapshot.namespaces)]


def _terms_on(_: None, info: NodeInfo) -> Iterable[tuple[Term, int]]:
    return info.terms.items()


def _having(term: Term, snapshot: Snapshot) -> Domains:
    """Where the pods run that have this term."""
    return term.topology_key, tally(_having_on, term, snapshot.nodes)


def _having_on(term: Term, info: NodeInfo) -> Iterable[tuple[str, int]]:
    number = info.terms.get(term, 0)
    domain = info.node.metadata.labels.get(term.topology_key) if number else None
    return () if domain is None else ((domain, number),)


def _spoken_of(terms: tuple[Term, ...], key: str, snapshot: Snapshot) -> Domains:
    """Where the pods run that all of these terms speak of."""
    return key, tally(_spoken_of_on, (terms, key, snapshot.namespaces), snapshot.nodes)


def _spoken_of_on(
    asked: tuple[tuple[Term, ...], str, Namespaces], info: NodeInfo
) -> Iterable[tuple[str, int]]:
    terms, key, namespaces = asked
    pods = info.labelled(terms[0].selector)
    if not pods or key not in info.node.metadata.labels:
        return ()
    for term in terms:
        pods = [pod for pod in pods if term.is_about(pod, namespaces)]
    return ((info.node.metadata.labels[key], len(pods)),)
