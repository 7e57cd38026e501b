"""TaintNodesByCondition admission plugin: taints a new node as not ready (NoSchedule).

Models ``plugin/pkg/admission/nodetaint``. The node lifecycle controller removes the taint once it
observes that the node is ready.
"""

from __future__ import annotations

from wavetank.model.api.node import Node
from wavetank.model.api.selectors import Taint
from wavetank.model.apiserver.admission.attributes import AdmissionAttributes
from wavetank.model.evolve import evolve

NOT_READY_TAINT = Taint("node.kubernetes.io/not-ready", "", "NoSchedule")


def with_not_ready_taint(about: AdmissionAttributes) -> Node:
    """Return the new node with the not-ready taint."""
    node: Node = about.obj
    taints = node.spec.taints
    if any(
        (each.key, each.effect) == (NOT_READY_TAINT.key, NOT_READY_TAINT.effect) for each in taints
    ):
        return node
    return evolve(node, spec=evolve(node.spec, taints=(*taints, NOT_READY_TAINT)))
