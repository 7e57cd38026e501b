"""Validation of a pod's scheduling constraints: tolerations, topology spread and affinity.

Models ``ValidateTolerations``, ``validateTopologySpreadConstraints`` and ``validateAffinity``
(pkg/apis/core/validation/validation.go). Follows the conventions of ``pod_validation``.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from wavetank.model.api.affinity import Affinity, PodAffinityTerm
from wavetank.model.api.causes import DUPLICATE, INVALID, NOT_SUPPORTED, REQUIRED, Cause, GatedCause
from wavetank.model.api.feature_gates import gate_hint
from wavetank.model.api.label_validation import (
    is_supported,
    key_is_good,
    requirements_are_good,
    selector_is_good,
)
from wavetank.model.api.name_formats import not_a_label, not_a_label_value, not_a_subdomain
from wavetank.model.api.pod import TopologySpreadConstraint
from wavetank.model.api.selectors import NodeSelectorTerm, Toleration

Causes = Iterator[Cause]


def toleration_is_good(toleration: Toleration, path: str) -> Causes:
    """Validate one toleration."""
    if toleration.key:
        yield from key_is_good(toleration.key, f"{path}.key")
    elif toleration.operator != "Exists":
        what = 'operator must be Exists when `key` is empty, which means "match all values"'
        yield Cause(f"{path}.operator", INVALID, what)
    if toleration.toleration_seconds is not None and toleration.effect != "NoExecute":
        what = "effect must be 'NoExecute' when `tolerationSeconds` is set"
        yield Cause(f"{path}.effect", INVALID, what)
    if toleration.operator == "Exists":
        if toleration.value:
            what = "value must be empty when `operator` is 'Exists'"
            yield Cause(f"{path}.operator", INVALID, what)
    elif toleration.operator not in ("Equal", ""):
        what = f"expected Equal or Exists, found {toleration.operator!r}"
        if toleration.operator in ("Lt", "Gt"):
            what += gate_hint("TaintTolerationComparisonOperators")
            yield GatedCause(f"{path}.operator", NOT_SUPPORTED, what)
        else:
            yield Cause(f"{path}.operator", NOT_SUPPORTED, what)
    elif (why := not_a_label_value(toleration.value)) is not None:
        yield Cause(f"{path}.operator", INVALID, f"{toleration.value!r}: {why}")
    if toleration.effect:
        yield from is_supported(toleration.effect, "core/v1/Toleration", "effect", f"{path}.effect")


def spreads_are_good(constraints: Iterable[TopologySpreadConstraint], path: str) -> Causes:
    """Validate a pod's topology spread constraints."""
    items = tuple(constraints)
    keys = [(each.topology_key, each.when_unsatisfiable) for each in items]
    for number, key in enumerate(keys):
        yield from _spread(items[number], f"{path}[{number}]")
        if key in keys[number + 1 :]:
            what = f"{key[1]} over {key[0]} is given twice"
            yield Cause(f"{path}[{number}].{{topologyKey, whenUnsatisfiable}}", DUPLICATE, what)


def _spread(constraint: TopologySpreadConstraint, path: str) -> Causes:
    if constraint.max_skew < 1:
        yield Cause(f"{path}.maxSkew", INVALID, f"must be greater than zero: {constraint.max_skew}")
    if constraint.min_domains is not None and constraint.min_domains < 1:
        yield Cause(f"{path}.minDomains", INVALID, "must be greater than zero")
    if constraint.min_domains is not None and constraint.when_unsatisfiable != "DoNotSchedule":
        what = "can only use minDomains if whenUnsatisfiable=DoNotSchedule"
        yield Cause(f"{path}.minDomains", INVALID, what)
    if not constraint.topology_key:
        yield Cause(f"{path}.topologyKey", REQUIRED, "can not be empty")
    for value, field in (
        (constraint.when_unsatisfiable, "whenUnsatisfiable"),
        (constraint.node_affinity_policy, "nodeAffinityPolicy"),
        (constraint.node_taints_policy, "nodeTaintsPolicy"),
    ):
        yield from is_supported(value, "core/v1/TopologySpreadConstraint", field, f"{path}.{field}")
    if constraint.label_selector is not None:
        yield from selector_is_good(constraint.label_selector, f"{path}.labelSelector")


_REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


def affinity_is_good(affinity: Affinity, path: str) -> Causes:
    """Validate a pod's required and preferred affinity terms."""
    terms = affinity.node
    if terms is not None:
        at = f"{path}.nodeAffinity.{_REQUIRED}.nodeSelectorTerms"
        if not terms:
            yield Cause(at, REQUIRED, "must have at least one node selector term")
        for number, term in enumerate(terms):
            yield from _node_term(term, f"{at}[{number}]")
    for name, pod_terms in (("podAffinity", affinity.pod), ("podAntiAffinity", affinity.pod_anti)):
        for number, pod_term in enumerate(pod_terms):
            yield from _pod_term(pod_term, f"{path}.{name}.{_REQUIRED}[{number}]")
    for number, preferred in enumerate(affinity.preferred_nodes):
        at = f"{path}.nodeAffinity.{_PREFERRED}[{number}]"
        yield from _weight(preferred.weight, at)
        yield from _node_term(preferred.preference, f"{at}.preference")
    for name, pod_affinity in (
        ("podAffinity", affinity.pod_affinity),
        ("podAntiAffinity", affinity.pod_anti_affinity),
    ):
        for number, weighted in enumerate(() if pod_affinity is None else pod_affinity.preferred):
            at = f"{path}.{name}.{_PREFERRED}[{number}]"
            yield from _weight(weighted.weight, at)
            yield from _pod_term(weighted.pod_affinity_term, f"{at}.podAffinityTerm")


def _weight(weight: int, path: str) -> Causes:
    if not 1 <= weight <= 100:
        yield Cause(f"{path}.weight", INVALID, "must be in the range 1-100")


def _node_term(term: NodeSelectorTerm, path: str) -> Causes:
    yield from requirements_are_good(
        term.match_expressions, f"{path}.matchExpressions", numbers=True
    )
    for number, each in enumerate(term.match_fields):
        at = f"{path}.matchFields[{number}]"
        if each.operator not in ("In", "NotIn"):
            what = f"{each.operator!r} is not a valid selector operator"
            yield Cause(f"{at}.operator", INVALID, what)
        elif len(each.values) != 1:
            yield Cause(f"{at}.values", REQUIRED, "must be only one value for node field selector")
        if each.key != "metadata.name":
            yield Cause(f"{at}.key", INVALID, f"{each.key!r} is not a valid field selector key")
            continue
        for place, value in enumerate(each.values):
            if (why := not_a_subdomain(value)) is not None:
                yield Cause(f"{at}.values[{place}]", INVALID, f"{value!r}: {why}")


def _pod_term(term: PodAffinityTerm, path: str) -> Causes:
    if term.label_selector is not None:
        yield from selector_is_good(term.label_selector, f"{path}.labelSelector")
    for name in term.namespaces:
        if (why := not_a_label(name)) is not None:
            yield Cause(f"{path}.namespace", INVALID, f"{name!r}: {why}")
    if not term.topology_key:
        yield Cause(f"{path}.topologyKey", REQUIRED, "can not be empty")
    yield from key_is_good(term.topology_key, f"{path}.topologyKey")
