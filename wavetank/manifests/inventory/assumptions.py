"""Assumptions that ``feasible`` and ``whatif`` make where a dump is incomplete."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from wavetank.invariants.feasibility.problem import (
    affinity_of,
    anti_affinity_of,
    hard_spread_constraints,
    node_affinity_terms,
)
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.api.pod_requests import effective_requests

RESIZE_CONDITIONS = ("PodResizePending", "PodResizeInProgress")

ASSUME_TERMINATED = "terminating pods finish terminating in time"
ASSUME_BARE_PODS_RESCHEDULED = "pods without a controller must be rescheduled too"
ASSUME_STAYS_UNREADY = "unready pods and their replacements stay unready"


def is_more_demanding(template: PodSpec, spec: PodSpec) -> bool:
    """Return whether the template has a request or scheduling constraint that the pod lacks.

    Admission only adds to a pod, so the template has changed since the pod was created.
    """
    pod_requests = effective_requests(spec)
    rule_getters = (affinity_of, anti_affinity_of, hard_spread_constraints)
    return (
        any(
            amount > pod_requests.get(name, 0)
            for name, amount in effective_requests(template).items()
        )
        or not template.node_selector.items() <= spec.node_selector.items()
        or node_affinity_terms(template) not in (None, node_affinity_terms(spec))
        or any(len(get_rules(template)) > len(get_rules(spec)) for get_rules in rule_getters)
    )


def has_stricter_replacement(workload: Any, pod: Pod) -> bool:
    """Return whether the pod's replacement has stricter constraints than the pod.

    A Deployment's pods are replaced from their ReplicaSet's template, which does not change.
    """
    template = workload.spec.template.spec
    return bool(template.node_name) or (
        workload.kind != "Deployment" and is_more_demanding(template, pod.spec)
    )


def find_assumptions(nodes: Sequence[Node], pods: Sequence[Pod]) -> Iterator[tuple[str, str]]:
    """Yield (assumption, name of the node or pod that it concerns)."""
    for name in ("cpu", "memory"):
        lacking = [n for n in nodes if n.status.allocatable and name not in n.status.allocatable]
        if lacking and any(name in each.requests for pod in pods for each in pod.spec.containers):
            for node in lacking:
                yield f"a node without {name} in status.allocatable has none", node.metadata.name
    if not any(effective_requests(pod.spec).keys() - {"pods"} for pod in pods):
        for pod in pods:
            yield "pods have no resource requests, because none has a resources field", key_of(pod)
    for pod in pods:
        for condition in pod.status.conditions:
            if condition.type in RESIZE_CONDITIONS and condition.status == "True":
                yield "a pod that is being resized keeps its size if it is replaced", key_of(pod)
