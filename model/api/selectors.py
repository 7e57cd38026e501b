"""Label selectors, node selectors, taints and tolerations, with their matching functions.

Models ``LabelSelector`` (meta/v1), ``NodeSelector`` and ``Toleration`` (core/v1, component-helpers
``scheduling/corev1``). Each check is one small function of labels, names and taints, with no
dependency on the Pod or Node types.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from wavetank.model.api.json_mapping import ApiStruct, json_field
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Moment, Seconds
from wavetank.model.values import frozen


@frozen
class Requirement(ApiStruct):
    """One selector expression on a label.

    - ``key``: the label key.
    - ``operator``: In, NotIn, Exists, DoesNotExist, Gt or Lt.
    - ``values``: at least one for In and NotIn, one integer for Gt and Lt, otherwise none.
    """

    key: str = json_field(absent="")
    operator: str = json_field("In", absent="")
    values: tuple[str, ...] = ()


@frozen
class LabelSelector(ApiStruct):
    """A label selector. All requirements must hold, and an empty selector matches everything.

    ``match_labels``: required label values. ``match_expressions``: further requirements.
    """

    match_labels: FrozenMap[str, str] = FrozenMap()
    match_expressions: tuple[Requirement, ...] = ()


@frozen
class NodeSelectorTerm(ApiStruct):
    """A term that selects nodes by labels (``match_expressions``) and name (``match_fields``)."""

    match_expressions: tuple[Requirement, ...] = ()
    match_fields: tuple[Requirement, ...] = ()


@frozen
class Taint(ApiStruct):
    """A node taint, which repels pods that do not tolerate it.

    - ``key``, ``value``: the pair that tolerations match.
    - ``effect``: NoSchedule, PreferNoSchedule or NoExecute.
    - ``time_added``: when the taint was added, in seconds; None if unknown.
    """

    key: str = json_field(absent="")
    value: str = ""
    effect: str = json_field("NoSchedule", absent="")
    time_added: Moment | None = json_field(None, format="time")


@frozen
class Toleration(ApiStruct):
    """A pod's toleration of matching taints.

    - ``key``: the taint key; "" with the operator Exists matches any key.
    - ``operator``: Equal (also if "") or Exists.
    - ``value``: the taint value, for Equal.
    - ``effect``: the taint effect; "" matches any effect.
    - ``toleration_seconds``: how long a NoExecute taint is tolerated; None means forever.
    """

    key: str = ""
    operator: str = json_field("Equal", absent="")
    value: str = ""
    effect: str = ""
    toleration_seconds: Seconds | None = None


def _parse_integer(text: str) -> int | None:
    digits = text[1:] if text[:1] == "-" else text
    return int(text) if digits.isdecimal() else None


def _matches_gt_or_lt(requirement: Requirement, value: str) -> bool:
    """Evaluate Gt or Lt. The result is false unless both operands are integers."""
    left = _parse_integer(value)
    right = _parse_integer(requirement.values[0]) if requirement.values else None
    if left is None or right is None:
        return False
    return left > right if requirement.operator == "Gt" else left < right


def matches_requirement(requirement: Requirement, labels: Mapping[str, str]) -> bool:
    """Return whether the labels satisfy one requirement."""
    value = labels.get(requirement.key)
    match requirement.operator:
        case "In":
            return value is not None and value in requirement.values
        case "NotIn":
            return value is None or value not in requirement.values
        case "Exists":
            return value is not None
        case "DoesNotExist":
            return value is None
        case _:
            return value is not None and _matches_gt_or_lt(requirement, value)


def matches(selector: LabelSelector | None, labels: Mapping[str, str]) -> bool:
    """Return whether the selector matches the labels. A selector of None matches nothing."""
    if selector is None:
        return False
    for key, value in selector.match_labels.items():
        if labels.get(key) != value:
            return False
    return all(matches_requirement(r, labels) for r in selector.match_expressions)


def matches_node_selector_term(
    term: NodeSelectorTerm, labels: Mapping[str, str], name: str
) -> bool:
    """Return whether a node's name and labels match the term. An empty term matches nothing."""
    if not term.match_expressions and not term.match_fields:
        return False
    fields = {"metadata.name": name}
    return all(matches_requirement(r, labels) for r in term.match_expressions) and all(
        matches_requirement(r, fields) for r in term.match_fields
    )


def node_affinity_matches(
    node_selector: Mapping[str, str],
    required: tuple[NodeSelectorTerm, ...] | None,
    labels: Mapping[str, str],
    name: str,
) -> bool:
    """Return whether a node satisfies a pod's ``nodeSelector`` and required node affinity.

    ``required`` holds the terms, of which one must match, or is None if the pod has no required
    node affinity.
    """
    if any(labels.get(key) != value for key, value in node_selector.items()):
        return False
    return required is None or any(
        matches_node_selector_term(term, labels, name) for term in required
    )


def tolerates(toleration: Toleration, taint: Taint) -> bool:
    """Return whether the toleration matches the taint."""
    if toleration.effect and toleration.effect != taint.effect:
        return False
    if toleration.key:
        if toleration.key != taint.key:
            return False
    elif toleration.operator != "Exists":
        return False
    return toleration.operator == "Exists" or toleration.value == taint.value


def find_untolerated_taint(
    taints: Iterable[Taint],
    tolerations: tuple[Toleration, ...],
    effects: tuple[str, ...] = ("NoSchedule", "NoExecute"),
) -> Taint | None:
    """Return the first taint with one of these effects that is not tolerated, or None."""
    for taint in taints:
        if taint.effect in effects and not any(tolerates(t, taint) for t in tolerations):
            return taint
    return None
