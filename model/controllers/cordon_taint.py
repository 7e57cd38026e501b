"""A cordoned node has the taint that says so, by which spread constraints can leave it out.

Models that part of ``doNoScheduleTaintingPass`` (pkg/controller/nodelifecycle), which has workers
and a queue of its own there too. Rules of this file: one node a sync.
"""

from __future__ import annotations

from wavetank.model.api.node import Node
from wavetank.model.api.selectors import Taint
from wavetank.model.client.asks import Reconciling
from wavetank.model.client.controller import controller
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve

CORDONED = Taint("node.kubernetes.io/unschedulable")


def with_cordon_taint(node: Node, now: int | None = None) -> Node:
    """The node with the taint if it is cordoned, and without it if not; itself where it is so."""
    spec = node.spec
    others = tuple(each for each in spec.taints if each.key != CORDONED.key)
    if (others != spec.taints) == spec.unschedulable:
        return node
    taints = (*others, evolve(CORDONED, time_added=now)) if spec.unschedulable else others
    return evolve(node, spec=evolve(spec, taints=taints))


def reconcile(view: View, key: str) -> Reconciling:
    """Put the taint on one node, or take it off."""
    node = view.get(Node, key)
    if node is not None and (wanted := with_cordon_taint(node, view.now)) is not node:
        yield view.update(wanted)
    return None


CORDON_TAINT = controller("cordon-taint-controller", Node, reconcile)
