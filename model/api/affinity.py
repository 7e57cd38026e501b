"""Scheduling constraint types: node affinity, pod affinity and pod anti-affinity.

Models ``Affinity`` (core/v1). This module only defines the values; the scheduler evaluates them.
"""

from __future__ import annotations

from wavetank.model.api.json_mapping import ApiStruct, UntypedFields, json_field
from wavetank.model.api.selectors import LabelSelector, NodeSelectorTerm, Requirement
from wavetank.model.api.untyped_fields import enumerate_list_field, nested_object, string_field
from wavetank.model.values import frozen


@frozen
class PodAffinityTerm(ApiStruct):
    """A set of pods that a pod should, or should not, be co-located with.

    - ``label_selector``: selects the pods; None selects no pod.
    - ``topology_key``: a node label; nodes with the same value count as co-located.
    - ``namespaces``: the namespaces of the selected pods; empty means the pod's own.
    """

    label_selector: LabelSelector | None = None
    topology_key: str = ""
    namespaces: tuple[str, ...] = ()


REQUIRED_TERMS_FIELD = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED_TERMS_FIELD = "preferredDuringSchedulingIgnoredDuringExecution"


@frozen
class NodeSelector(ApiStruct):
    """A node selector, which matches a node if any one of its terms does.

    ``node_selector_terms``: the terms; a term matches if all its requirements hold for the node.
    """

    node_selector_terms: tuple[NodeSelectorTerm, ...] = ()


@frozen
class PreferredSchedulingTerm(ApiStruct):
    """A soft node affinity term: nodes matching ``preference`` gain ``weight`` (1 to 100)."""

    weight: int = json_field(1, absent=0)
    preference: NodeSelectorTerm = NodeSelectorTerm()


@frozen
class NodeAffinity(ApiStruct):
    """Node affinity rules, applied when a pod is scheduled.

    ``required``: the selector that a node must match, or None for any node. ``preferred``: terms
    that raise a node's score.
    """

    required: NodeSelector | None = json_field(None, key=REQUIRED_TERMS_FIELD)
    preferred: tuple[PreferredSchedulingTerm, ...] = json_field((), key=PREFERRED_TERMS_FIELD)


@frozen
class WeightedPodAffinityTerm(ApiStruct):
    """A soft pod affinity or anti-affinity term.

    ``weight`` (1 to 100) counts once for each pod that ``pod_affinity_term`` selects.
    """

    weight: int = json_field(1, absent=0)
    pod_affinity_term: PodAffinityTerm = PodAffinityTerm()


@frozen
class PodAffinity(ApiStruct):
    """Inter-pod affinity or anti-affinity rules, applied when a pod is scheduled.

    ``required``: terms that must all hold. ``preferred``: terms that affect a node's score.
    """

    required: tuple[PodAffinityTerm, ...] = json_field((), key=REQUIRED_TERMS_FIELD)
    preferred: tuple[WeightedPodAffinityTerm, ...] = json_field((), key=PREFERRED_TERMS_FIELD)


@frozen
class Affinity(ApiStruct):
    """A pod's affinity rules.

    ``node_affinity``, ``pod_affinity`` and ``pod_anti_affinity`` are each None if unset.
    """

    node_affinity: NodeAffinity | None = None
    pod_affinity: PodAffinity | None = None
    pod_anti_affinity: PodAffinity | None = None

    @property
    def node(self) -> tuple[NodeSelectorTerm, ...] | None:
        """The required node selector terms, of which one must match; None allows any node."""
        if self.node_affinity is None or self.node_affinity.required is None:
            return None
        return self.node_affinity.required.node_selector_terms

    @property
    def pod(self) -> tuple[PodAffinityTerm, ...]:
        """The required pod affinity terms."""
        return () if self.pod_affinity is None else self.pod_affinity.required

    @property
    def pod_anti(self) -> tuple[PodAffinityTerm, ...]:
        """The required pod anti-affinity terms."""
        return () if self.pod_anti_affinity is None else self.pod_anti_affinity.required

    @property
    def keeps_apart(self) -> bool:
        """Whether there is a required or preferred pod anti-affinity term."""
        return self.pod_anti_affinity not in (None, PodAffinity())

    @property
    def preferred_nodes(self) -> tuple[PreferredSchedulingTerm, ...]:
        """The preferred node affinity terms."""
        return () if self.node_affinity is None else self.node_affinity.preferred

    @property
    def preferred_pods(self) -> tuple[tuple[int, PodAffinityTerm], ...]:
        """The preferred inter-pod terms as (weight, term); anti-affinity weights are negative."""
        affinity = () if self.pod_affinity is None else self.pod_affinity.preferred
        anti_affinity = () if self.pod_anti_affinity is None else self.pod_anti_affinity.preferred
        return (
            *((term.weight, term.pod_affinity_term) for term in affinity),
            *((-term.weight, term.pod_affinity_term) for term in anti_affinity),
        )


def namespace_selector_of(term: PodAffinityTerm) -> LabelSelector | None:
    """Return the term's namespaceSelector, which adds further namespaces, or None if unset."""
    return label_selector_in_field(term.rest, "namespaceSelector")


def label_selector_in_field(carried: UntypedFields, field: str) -> LabelSelector | None:
    """Return the label selector in an untyped field, or None if the field is unset.

    ``carried`` holds an object's untyped fields as JSON, for example its ``rest``.
    """
    if carried.get(field) is None:
        return None
    selector = nested_object(carried, field)
    expressions = (
        Requirement(
            string_field(each, "key"), string_field(each, "operator"), each.get("values") or ()
        )
        for _, each in enumerate_list_field(selector, "matchExpressions")
    )
    return LabelSelector(nested_object(selector, "matchLabels"), tuple(expressions))
