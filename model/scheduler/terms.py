"""Which pods a term of affinity or a spread constraint speaks of, whoever has said it.

Models ``framework.AffinityTerm``. Rules of this file: the namespace and the labels of the pod that
has a term are worked into it, so that the terms of a thousand replicas are one value.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import cached_property, lru_cache
from typing import TypeAlias

from attrs import frozen

from wavetank.model.api.affinity import Affinity, PodAffinityTerm, namespace_selector_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import LabelSelector, Requirement, matches
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.same import Same

Namespaces: TypeAlias = FrozenMap[str, FrozenMap[str, str]]
"""The labels of namespaces, by name. One that is not known has the label of its name."""

NEAR, AWAY, PREFERRED = "affinity", "anti-affinity", "preferred"


@frozen(cache_hash=True)
class Term:
    """Pods with the labels of ``selector``, in ``namespaces`` or those of ``namespace_selector``.

    ``topology_key``: the label whose equal values make nodes near. ``sort``: NEAR or AWAY where it
    is required, else PREFERRED with its ``weight``, below 0 for away.
    """

    selector: LabelSelector | None
    namespaces: tuple[str, ...]
    namespace_selector: LabelSelector | None
    topology_key: str
    sort: str
    weight: int

    @cached_property
    def values(self) -> frozenset[str]:
        """Values of labels that each of its pods has: enough to tell most others."""
        selector = self.selector or LabelSelector()
        single = (
            e for e in selector.match_expressions if e.operator == "In" and len(e.values) == 1
        )
        return frozenset((*selector.match_labels.values(), *(each.values[0] for each in single)))

    def is_about(self, pod: Pod, known: Namespaces) -> bool:
        """Whether it speaks of this pod."""
        space = pod.metadata.namespace
        if space not in self.namespaces:
            if self.namespace_selector is None:
                return False
            labels = {**known.get(space, {}), "kubernetes.io/metadata.name": space}
            if not matches(self.namespace_selector, labels):
                return False
        return matches(self.selector, pod.metadata.labels)


def narrowed(
    selector: LabelSelector | None, keys: Iterable[str], operator: str, labels: Mapping[str, str]
) -> LabelSelector | None:
    """The selector that also asks for the values which ``labels`` has for these keys (``In``), or
    for others (``NotIn``): ``matchLabelKeys`` and ``mismatchLabelKeys``."""
    more = [Requirement(key, operator, (labels[key],)) for key in keys if key in labels]
    if selector is None:
        return None
    return LabelSelector(selector.match_labels, (*selector.match_expressions, *more))


def terms_of(pod: Pod) -> tuple[Term, ...]:
    """All that the pod says about other pods."""
    affinity, meta = pod.spec.affinity, pod.metadata
    return () if affinity is None else _of_this(Same(affinity), meta.namespace, meta.labels)


@lru_cache(maxsize=8192)
def _of_this(affinity: Same[Affinity], space: str, labels: FrozenMap[str, str]) -> tuple[Term, ...]:
    def term(said: PodAffinityTerm, sort: str, weight: int = 0) -> Term:
        selector, spaces = said.label_selector, namespace_selector_of(said)
        for name, operator in (("matchLabelKeys", "In"), ("mismatchLabelKeys", "NotIn")):
            selector = narrowed(selector, said.rest.get(name) or (), operator, labels)
        named = said.namespaces or ((space,) if spaces is None else ())
        return _the_one(Term(selector, named, spaces, said.topology_key, sort, weight))

    return (
        *(term(each, NEAR) for each in affinity.it.pod),
        *(term(each, AWAY) for each in affinity.it.pod_anti),
        *(term(each, PREFERRED, weight) for weight, each in affinity.it.preferred_pods),
    )


@lru_cache(maxsize=8192)
def _the_one(term: Term) -> Term:
    """One object for equal terms, which are then not compared field by field."""
    return term
