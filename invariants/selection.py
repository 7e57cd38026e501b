"""What labels, taints and their tolerations mean, told anew for the invariants.

Sources: Kubernetes documentation (Labels and Selectors; Taints and Tolerations; Assigning Pods to
Nodes). Rules of this file: written from the documentation and not from the model; nothing of
``model/api/selectors.py`` but its classes is used, so that a mistake there is seen.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping

from wavetank.model.api.selectors import (
    LabelSelector,
    NodeSelectorTerm,
    Requirement,
    Taint,
    Toleration,
)

KEEP_PODS_OFF = ("NoSchedule", "NoExecute")
"""The effects of taints that no scheduler places a pod against."""


def _number(text: str) -> int | None:
    return int(text) if text.removeprefix("-").isdecimal() else None


def _is_beyond(value: str | None, bound: str, above: bool) -> bool:
    if value is None:
        return False
    one, two = _number(value), _number(bound)
    return one is not None and two is not None and (one > two if above else one < two)


_OPERATORS: Mapping[str, Callable[[str | None, tuple[str, ...]], bool]] = {
    "In": lambda value, values: value in values,
    "NotIn": lambda value, values: value not in values,
    "Exists": lambda value, values: value is not None,
    "DoesNotExist": lambda value, values: value is None,
    "Gt": lambda value, values: _is_beyond(value, values[0], above=True),
    "Lt": lambda value, values: _is_beyond(value, values[0], above=False),
}


def _all_hold(requirements: Iterable[Requirement], labels: Mapping[str, str]) -> bool:
    return all(
        _OPERATORS[each.operator](labels.get(each.key), each.values) for each in requirements
    )


def selects(selector: LabelSelector | None, labels: Mapping[str, str]) -> bool:
    """Whether the selector selects an object with these labels. None selects nothing."""
    return (
        selector is not None
        and selector.match_labels.items() <= labels.items()
        and _all_hold(selector.match_expressions, labels)
    )


def node_is_wanted(
    node_selector: Mapping[str, str],
    required: tuple[NodeSelectorTerm, ...] | None,
    labels: Mapping[str, str],
    name: str,
) -> bool:
    """Whether a pod may run on a node of this name and with these labels.

    ``required``: the terms of its required node affinity, None where it has none.
    """
    if not node_selector.items() <= labels.items():
        return False
    return required is None or any(
        bool(term.match_expressions or term.match_fields)
        and _all_hold(term.match_expressions, labels)
        and _all_hold(term.match_fields, {"metadata.name": name})
        for term in required
    )


def stands(toleration: Toleration, taint: Taint) -> bool:
    """Whether a pod with this toleration stands the taint."""
    is_any = toleration.operator == "Exists"
    return (
        toleration.effect in ("", taint.effect)
        and (toleration.key == taint.key or (not toleration.key and is_any))
        and (is_any or toleration.value == taint.value)
    )


def first_against(taints: Iterable[Taint], tolerations: Iterable[Toleration]) -> Taint | None:
    """The first taint that keeps a pod with these tolerations off, None where none does."""
    stood = tuple(tolerations)
    return next(
        (
            taint
            for taint in taints
            if taint.effect in KEEP_PODS_OFF and not any(stands(each, taint) for each in stood)
        ),
        None,
    )
