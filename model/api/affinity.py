"""Where a pod wants to be: on which nodes, near which pods, away from which pods.

Models ``Affinity`` (core/v1). Rules of this file: values only; what they mean for a node is the
scheduler's to say.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.api.carried import items_of, text_of, within
from wavetank.model.api.selectors import LabelSelector, NodeSelectorTerm, Requirement
from wavetank.model.api.wire import NOTHING, Rest, wire


@frozen
class PodAffinityTerm:
    """Other pods near which (or away from which) a pod wants to be.

    ``label_selector``: which pods, None for none. ``topology_key``: the node label whose equal
    values make nodes near each other. ``namespaces``: of those pods, empty: the pod's own.
    """

    label_selector: LabelSelector | None = None
    topology_key: str = ""
    namespaces: tuple[str, ...] = ()
    rest: Rest = NOTHING


_REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


@frozen
class NodeSelector:
    """Terms over nodes, of which one suffices.

    ``node_selector_terms``: each is about one node, and all that it says must hold.
    """

    node_selector_terms: tuple[NodeSelectorTerm, ...] = ()
    rest: Rest = NOTHING


@frozen
class PreferredSchedulingTerm:
    """Nodes that a pod would rather have: ``weight`` (1 to 100) where ``preference`` matches."""

    weight: int = wire(1, absent=0)
    preference: NodeSelectorTerm = NodeSelectorTerm()
    rest: Rest = NOTHING


@frozen
class NodeAffinity:
    """Which nodes a pod wants when it is scheduled.

    ``required``: what a node has to be, None: anything. ``preferred``: what counts for it.
    """

    required: NodeSelector | None = wire(None, key=_REQUIRED)
    preferred: tuple[PreferredSchedulingTerm, ...] = wire((), key=_PREFERRED)
    rest: Rest = NOTHING


@frozen
class WeightedPodAffinityTerm:
    """Pods that a pod would rather be near to, or away from: ``weight`` (1 to 100) for each that
    ``pod_affinity_term`` is about."""

    weight: int = wire(1, absent=0)
    pod_affinity_term: PodAffinityTerm = PodAffinityTerm()
    rest: Rest = NOTHING


@frozen
class PodAffinity:
    """Near which pods, or away from which, a pod wants to be when it is scheduled.

    ``required``: terms that all have to hold. ``preferred``: terms that count for a node.
    """

    required: tuple[PodAffinityTerm, ...] = wire((), key=_REQUIRED)
    preferred: tuple[WeightedPodAffinityTerm, ...] = wire((), key=_PREFERRED)
    rest: Rest = NOTHING


@frozen
class Affinity:
    """Where a pod wants to be: on which nodes, near which pods, away from which pods.

    ``node_affinity``, ``pod_affinity``, ``pod_anti_affinity``: None where nothing is said.
    """

    node_affinity: NodeAffinity | None = None
    pod_affinity: PodAffinity | None = None
    pod_anti_affinity: PodAffinity | None = None
    rest: Rest = NOTHING

    @property
    def node(self) -> tuple[NodeSelectorTerm, ...] | None:
        """The required terms over nodes of which one suffices, None: any node will do."""
        if self.node_affinity is None or self.node_affinity.required is None:
            return None
        return self.node_affinity.required.node_selector_terms

    @property
    def pod(self) -> tuple[PodAffinityTerm, ...]:
        """The required terms about pods to be near to."""
        return () if self.pod_affinity is None else self.pod_affinity.required

    @property
    def pod_anti(self) -> tuple[PodAffinityTerm, ...]:
        """The required terms about pods to be away from."""
        return () if self.pod_anti_affinity is None else self.pod_anti_affinity.required

    @property
    def preferred_nodes(self) -> tuple[PreferredSchedulingTerm, ...]:
        """The terms over nodes that count for a node."""
        return () if self.node_affinity is None else self.node_affinity.preferred

    @property
    def preferred_pods(self) -> tuple[tuple[int, PodAffinityTerm], ...]:
        """(weight, term) about pods that it would rather be near to; below 0 away from."""
        near = () if self.pod_affinity is None else self.pod_affinity.preferred
        away = () if self.pod_anti_affinity is None else self.pod_anti_affinity.preferred
        return (
            *((term.weight, term.pod_affinity_term) for term in near),
            *((-term.weight, term.pod_affinity_term) for term in away),
        )


def namespace_selector_of(term: PodAffinityTerm) -> LabelSelector | None:
    """By which labels the term takes in further namespaces; None where it takes in none."""
    return selector_in(term.rest, "namespaceSelector")


def selector_in(carried: Rest, field: str) -> LabelSelector | None:
    """The label selector that is carried in this field, None for none."""
    if carried.get(field) is None:
        return None
    said = within(carried, field)
    expressions = (
        Requirement(text_of(each, "key"), text_of(each, "operator"), each.get("values") or ())
        for _, each in items_of(said, "matchExpressions")
    )
    return LabelSelector(within(said, "matchLabels"), tuple(expressions))
