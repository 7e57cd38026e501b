"""Timely heartbeats: with ``KubeConfig.timely_heartbeats``, a healthy node never appears lost.

Processes normally run in any order while time passes. A kubelet can then miss its heartbeats for
minutes without any fault, and its node becomes NotReady. That is an outage in all but name, so runs
with a fixed list of faults exclude it: the node lifecycle controller waits for such heartbeats.
"""

from __future__ import annotations

from wavetank.model.api.coordination import NODE_LEASE_NAMESPACE, Lease
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.controllers.node_lifecycle import NODE_LIFECYCLE_CONTROLLER
from wavetank.model.kubelet.kubelet import kubelet_process_name


def awaits_heartbeat(controller: Controller, plane: ControlPlane) -> bool:
    """Return whether a healthy node looks lost to the node lifecycle ``controller``."""
    if not controller.name.startswith(NODE_LIFECYCLE_CONTROLLER.name):
        return False
    view = plane.view(controller)
    grace = view.flag("node-monitor-grace-period")
    for node in plane.nodes:
        kubelet = plane.processes[kubelet_process_name(node)]
        lease = view.get(Lease, f"{NODE_LEASE_NAMESPACE}/{node}")
        is_healthy = kubelet.up and node not in plane.cut
        if is_healthy and lease is not None and plane.now(kubelet) - lease.spec.renew_time > grace:
            return True
    return False
