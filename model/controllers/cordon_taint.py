"""Cordon taint controller: keeps the unschedulable taint in sync with ``spec.unschedulable``.

The taint lets topology spread constraints exclude a cordoned node. Models this part of
``doNoScheduleTaintingPass`` (pkg/controller/nodelifecycle), which also has its own queue and
workers upstream. Each sync handles one node.
"""

from __future__ import annotations

from wavetank.model.api.node import Node
from wavetank.model.api.selectors import Taint
from wavetank.model.apiserver.requests import Get, Response
from wavetank.model.client.controller import controller
from wavetank.model.client.effects import Reconciled, Reconciling
from wavetank.model.client.flags import NO_TAINT_RETRY_FLAG
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve

UNSCHEDULABLE_TAINT = Taint("node.kubernetes.io/unschedulable")

STATUS_REPORT_SECONDS = 300
"""The kubelet's ``nodeStatusReportFrequency``. A timer stands for its report of the same status."""


def with_cordon_taint(node: Node, now: int | None = None) -> Node:
    """Return the node tainted if and only if it is cordoned; the same object if unchanged."""
    spec = node.spec
    others = tuple(each for each in spec.taints if each.key != UNSCHEDULABLE_TAINT.key)
    # The taint is present exactly if the node is cordoned, so there is nothing to change.
    if (others != spec.taints) == spec.unschedulable:
        return node
    taints = (
        (*others, evolve(UNSCHEDULABLE_TAINT, time_added=now)) if spec.unschedulable else others
    )
    return evolve(node, spec=evolve(spec, taints=taints))


def reconcile(view: View, key: str) -> Reconciling:
    """Add or remove the unschedulable taint on one node.

    ``doNodeProcessingPassWorker`` drops any error but a conflict, so the taint stays wrong until
    the Node next changes (anomaly H20). At the latest, the kubelet's status report changes it.
    """
    node = view.get(Node, key)
    if node is not None and (updated := with_cordon_taint(node, view.now)) is not node:
        if not view.flag(NO_TAINT_RETRY_FLAG):
            yield view.update(updated)
            return None
        response: Response = yield Get(Node.kind, key)
        if response.ok:
            response = yield view.update(updated)
        if not response.ok and response.code != 409:
            return Reconciled(STATUS_REPORT_SECONDS, "the error is dropped")
    return None


CORDON_TAINT_CONTROLLER = controller("cordon-taint-controller", Node, reconcile)
