"""Whether a pod accepts connections on a port.

This depends only on the pod's containers, not on the state that the kubelet or the API reports. A
pod without scripted behaviour accepts connections when it is ready.
"""

from __future__ import annotations

from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.machine import Sandbox
from wavetank.model.sorts import Moment


def is_answered(sandbox: Sandbox, port: int, now: Moment) -> bool:
    """Return whether the pod accepts a connection on this port. ``now`` is on the node's clock."""
    if sandbox.state == "stopped":
        return False
    if not sandbox.is_known:
        return sandbox.ready
    return any(listens(run, port, now) for run in sandbox.containers)


def listens(run: ContainerRun, port: int, now: Moment) -> bool:
    """Return whether a container with scripted behaviour is responding on this port."""
    if run.behaviour is None or run.state != "running":
        return False
    transitions = sum(when <= now for when in run.answers)
    return transitions % 2 == 1 and (not run.behaviour.ports or port in run.behaviour.ports)
