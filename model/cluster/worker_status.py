"""Whether a worker node has power, has booted and is ready, and the end of its boot."""

from __future__ import annotations

from wavetank.model.api.node import Node
from wavetank.model.cluster.cluster import ClusterTransition, ControlPlane
from wavetank.model.cluster.heartbeats import can_predict_heartbeats, heartbeat_obstacle
from wavetank.model.evolve import evolve
from wavetank.model.interface import Observation, Transition
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.values import frozen


@frozen
class WorkerStatus:
    """The state of one worker node.

    - ``name``: the node's name.
    - ``has_power``: it is running or booting.
    - ``has_booted``: it has power, and is not booting.
    - ``boots``: how many boots ``reboot`` and ``power_on`` have begun. Compare it like a boot ID.
    - ``why_not_ready``: the first obstacle to ``is_ready``, or "".
    """

    name: str
    has_power: bool
    has_booted: bool
    boots: int
    why_not_ready: str

    @property
    def is_ready(self) -> bool:
        """Whether the node's kubelet runs and reaches the API server, and its Node is Ready."""
        return not self.why_not_ready


@frozen
class WorkerBooted(Observation):
    """A worker ``node`` has booted. Its kubelet starts in a later step."""

    node: str

    def sentence(self) -> str:
        return f"node {self.node} has booted"


def worker_status(plane: ControlPlane, node: str) -> WorkerStatus:
    """Return the state of a worker, which may have been removed."""
    why_down = why_worker_is_down(plane, node)
    return WorkerStatus(
        node,
        has_power=plane.has_power(node),
        has_booted=why_down is None,
        boots=plane.machines[node].boots,
        why_not_ready=why_down or _why_not_ready(plane, node),
    )


def why_worker_is_down(plane: ControlPlane, node: str) -> str | None:
    """Return why nothing runs on a worker, or None."""
    if plane.machines[node].gone:
        return f"node {node} is removed"
    if stop := plane.worker_stops.get(node):
        return f"node {node} is {stop.phase}"
    if plane.has_power(node):
        return None
    return f"node {node} is {'unreachable' if node in plane.cut else 'down'}"


def _why_not_ready(plane: ControlPlane, node: str) -> str:
    if not plane.processes[kubelet_process_name(node)].up:
        return f"the kubelet of node {node} is down"
    if node in plane.cut or (can_predict_heartbeats(plane) and heartbeat_obstacle(plane, node)):
        return f"node {node} cannot report to the API server"
    stored = plane.object(Node.kind, node)
    if stored is None:
        return f"node {node} is not registered"
    return "" if stored.status.ready == "True" else f"node {node} is NotReady"


def end_due_worker_boots(plane: ControlPlane) -> ClusterTransition:
    """End the planned stop of each worker whose boot is over."""
    observed = []
    for node, stop in plane.worker_stops.items():
        if stop.boot_ends is not None and stop.boot_ends <= plane.clock:
            plane = evolve(plane, worker_stops=plane.worker_stops.discard(node))
            observed.append(WorkerBooted(node))
    return Transition(plane, tuple(observed))
