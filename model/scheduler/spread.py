"""Topology spread constraints: how evenly pods run over the values of a node label.

Models ``plugins/podtopologyspread``. Rules of this file: what runs is counted before the nodes are
looked at. A cordoned node counts as a domain, for its taint is ignored by default; a pod that stops
does not count.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from math import inf, log
from typing import TypeAlias

from attrs import frozen

from wavetank.model.api.claims import ZONE
from wavetank.model.api.meta import controller_of
from wavetank.model.api.pod import Pod, TopologySpreadConstraint
from wavetank.model.api.selectors import (
    LabelSelector,
    NodeSelectorTerm,
    Toleration,
    matches,
    node_affinity_matches,
    untolerated,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.refusal import Refusal, never
from wavetank.model.scheduler.scores import MAX_NODE_SCORE
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot
from wavetank.model.scheduler.tally import tally
from wavetank.model.scheduler.terms import narrowed

Constraints: TypeAlias = tuple[TopologySpreadConstraint, ...]

Limit: TypeAlias = tuple[str, Mapping[str, int], float]
"""A label of nodes, the pods by its values, and beside how many of them one more may come."""

HOSTNAME = "kubernetes.io/hostname"
HARD, SOFT = "DoNotSchedule", "ScheduleAnyway"
SYSTEM = (TopologySpreadConstraint(HOSTNAME, 3, SOFT), TopologySpreadConstraint(ZONE, 5, SOFT))
"""How pods are spread of which neither they nor the profile say anything."""

SKEWED = Refusal(("node(s) didn't match pod topology spread constraints",))
UNLABELLED = never(f"{SKEWED.reasons[0]} (missing required label)")


def constraints_of(
    pod: Pod,
    snapshot: Snapshot,
    effect: str,
    defaults: Constraints | None,
    *,
    empty_is_all: bool = False,
) -> Constraints:
    """The pod's constraints that are HARD, or SOFT. If it has none at all, the ``defaults`` (None:
    the system's) spread it with the other pods of its Services and of its controller.

    An empty selector counts nobody; in old releases everybody (``empty_is_all``).
    """
    own, labels = pod.spec.topology_spread_constraints, pod.metadata.labels
    if own:
        pairs = ((c, narrowed(c.label_selector, c.match_label_keys, "In", labels)) for c in own)
        return tuple(
            evolve(c, label_selector=its if empty_is_all or _asks_something(its) else None)
            for c, its in pairs
            if c.when_unsatisfiable == effect
        )
    if not snapshot.services and not snapshot.owners:
        return ()
    said = [c for c in (SYSTEM if defaults is None else defaults) if c.when_unsatisfiable == effect]
    selector = _default_selector(pod, snapshot) if said else None
    return () if selector is None else tuple(evolve(c, label_selector=selector) for c in said)


def _asks_something(selector: LabelSelector | None) -> bool:
    return selector is not None and bool(selector.match_labels or selector.match_expressions)


def _default_selector(pod: Pod, snapshot: Snapshot) -> LabelSelector | None:
    meta, owner = pod.metadata, controller_of(pod)
    its = None if owner is None else snapshot.owners.get((owner.kind, meta.namespace, owner.name))
    selected = {} if its is None else dict(its.match_labels)
    for service in snapshot.services:
        chosen = service.spec.selector
        if service.metadata.namespace == meta.namespace and chosen.items() <= meta.labels.items():
            selected.update(chosen)
    expressions = () if its is None else its.match_expressions
    return LabelSelector(FrozenMap(selected), expressions) if selected or expressions else None


@frozen(cache_hash=True)
class _Over:
    """The nodes over which pods are spread by the label ``key``: those with all labels ``needed``,
    with ``node_selector`` and ``required``, whose taints ``tolerations`` stand (None: any)."""

    key: str
    needed: frozenset[str]
    node_selector: FrozenMap[str, str]
    required: tuple[NodeSelectorTerm, ...] | None
    tolerations: tuple[Toleration, ...] | None


def _over(spread: TopologySpreadConstraint, pod: Pod, needed: frozenset[str]) -> _Over:
    spec, honors = pod.spec, spread.node_affinity_policy == "Honor"
    return _Over(
        spread.topology_key,
        needed,
        spec.node_selector if honors else FrozenMap(),
        spec.affinity.node if honors and spec.affinity is not None else None,
        spec.tolerations if spread.node_taints_policy == "Honor" else None,
    )


def _domain(over: _Over, info: NodeInfo, number: int = 1) -> Iterable[tuple[str, int]]:
    """The node's domain with this number; nothing for a node that does not count."""
    labels, stood = info.node.metadata.labels, over.tolerations
    if not over.needed <= labels.keys():
        return ()
    if (over.node_selector or over.required is not None) and not node_affinity_matches(
        over.node_selector, over.required, labels, info.name
    ):
        return ()
    if stood is not None and untolerated(info.node.spec.taints, stood) is not None:
        return ()
    return ((labels.get(over.key, ""), number),)


def _pods_on(
    asked: tuple[_Over, str, LabelSelector | None], info: NodeInfo
) -> Iterable[tuple[str, int]]:
    over, namespace, selector = asked
    number = _there(namespace, selector, info)
    return _domain(over, info, number) if number else ()


def _there(namespace: str, selector: LabelSelector | None, info: NodeInfo) -> int:
    number = 0
    for pod in info.labelled(selector):
        number += pod.metadata.namespace == namespace and pod.metadata.deletion_timestamp is None
    return number


def limits(
    pod: Pod, snapshot: Snapshot, defaults: Constraints | None, *, empty_is_all: bool = False
) -> list[Limit] | None:
    """PreFilter: one limit for each constraint that has to hold; None where none has."""
    constraints = constraints_of(pod, snapshot, HARD, defaults, empty_is_all=empty_is_all)
    if not constraints:
        return None
    needed = frozenset(each.topology_key for each in constraints)
    found: list[Limit] = []
    for spread in constraints:
        over, selector = _over(spread, pod, needed), spread.label_selector
        domains = len(tally(_domain, over, snapshot.nodes))
        pods = tally(_pods_on, (over, pod.metadata.namespace, selector), snapshot.nodes)
        has_empty = len(pods) < domains or domains < (spread.min_domains or 0)
        least = 0 if has_empty else min(pods.values(), default=inf)
        itself = matches(selector, pod.metadata.labels)
        found.append((spread.topology_key, pods, least + spread.max_skew - itself))
    return found


def pod_topology_spread(pod: Pod, info: NodeInfo, state: Sequence[Limit]) -> Refusal | None:
    """Each constraint has room for one more pod in the domain of the node."""
    labels = info.node.metadata.labels
    for key, pods, most in state:
        if key not in labels:
            return UNLABELLED
        if pods.get(labels[key], 0) > most:
            return SKEWED
    return None


def crowding(
    pod: Pod, nodes: Sequence[NodeInfo], snapshot: Snapshot, soft: Constraints, *, needs_all: bool
) -> list[float]:
    """For each node how many such pods its domains have; one of few domains weighs less.

    ``needs_all``: a node that lacks one of the labels is left out, and has -1.
    """
    needed = frozenset(each.topology_key for each in soft if needs_all)
    labels = [info.node.metadata.labels for info in nodes]
    raw = [0.0 if needed <= each.keys() else -1.0 for each in labels]
    judged = [at for at, score in enumerate(raw) if score == 0]
    for spread in soft:
        key, selector, space = spread.topology_key, spread.label_selector, pod.metadata.namespace
        having = [at for at in judged if key in labels[at]]
        if key == HOSTNAME:
            domains, counts = len(judged), [_there(space, selector, nodes[at]) for at in having]
        else:
            pods = tally(_pods_on, (_over(spread, pod, needed), space, selector), snapshot.nodes)
            domains = len({labels[at].get(key) for at in judged})
            counts = [pods.get(labels[at][key], 0) for at in having]
        weight = log(domains + 2)
        for at, count in zip(having, counts, strict=True):
            raw[at] += count * weight + (spread.max_skew - 1)
    return raw


def pod_topology_spread_scores(
    pod: Pod, nodes: Sequence[NodeInfo], snapshot: Snapshot, defaults: Constraints | None
) -> list[int] | None:
    """The :func:`crowding` of each node, rounded; None for a pod that is not spread."""
    soft = constraints_of(pod, snapshot, SOFT, defaults)
    if not soft:
        return None
    needs_all = bool(pod.spec.topology_spread_constraints) or defaults is not None
    return list(map(round, crowding(pod, nodes, snapshot, soft, needs_all=needs_all)))


def fewer_is_better(raw: Sequence[int]) -> list[int]:
    """NormalizeScore: the least crowded node has 100, one that was left out 0."""
    judged = [each for each in raw if each >= 0]
    if not any(judged):
        return [0 if each < 0 else MAX_NODE_SCORE for each in raw]
    least, most = min(judged), max(judged)
    return [0 if each < 0 else MAX_NODE_SCORE * (most + least - each) // most for each in raw]
