"""The phase of a node's heartbeats at the moment when it falls silent.

A real node can fall silent at any point between two heartbeats, whereas the schedule injects most
faults just after one. ``KubeConfig.heartbeat_age`` stands for the other phases.
"""

from __future__ import annotations

from wavetank.model.api.coordination import NODE_LEASE_NAMESPACE, Lease
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.processes import with_process
from wavetank.model.controllers.node_lifecycle import NodeLifecycleMemory
from wavetank.model.evolve import evolve


def age_last_heartbeat(plane: ControlPlane, node: str) -> ControlPlane:
    """Make the last heartbeat of a node that falls silent ``KubeConfig.heartbeat_age`` old.

    ``tryUpdateNodeHealth`` counts the grace period from that heartbeat. It acts a moment after the
    period has ended, so the heartbeat is one more second older in the model's whole seconds.
    """
    if not plane.config.heartbeat_age:
        return plane
    lease = plane.stored_object(Lease.kind, f"{NODE_LEASE_NAMESPACE}/{node}")
    for monitor in plane.processes.values():
        if not isinstance(monitor.memory, NodeLifecycleMemory) or node not in monitor.memory.heard:
            continue
        last = monitor.memory.heard[node]
        aged = evolve(
            last,
            renew_time=last.renew_time if lease is None else lease.spec.renew_time,
            at=plane.now(monitor) - plane.config.heartbeat_age - 1,
            is_aged=True,
        )
        if aged.at < last.at or aged.renew_time > last.renew_time:
            memory = evolve(monitor.memory, heard=monitor.memory.heard.set(node, aged))
            plane = with_process(plane, evolve(monitor, memory=memory))
    return plane
