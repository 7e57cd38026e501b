"""The lanes of a control plane: users, processes, nodes, API servers and stored objects."""

from __future__ import annotations

from wavetank.core.scene import Lane
from wavetank.model.cluster.api_client import is_api_client
from wavetank.model.cluster.cluster import CLIENTS_PROCESS, KUBECTL
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX
from wavetank.model.semantic_types import ProcessName

OBJECTS_LANE = Lane("objects", "API objects", column=4, heading="etcd")
"""The lane for the stored objects, independent of any API server's cache."""

CONTROL_PLANE_LANE = Lane("control plane", "control plane", column=4)
"""The lane for the hosts, etcd's quorum, the Leases and the balancer of a timed control plane."""

USERS_LANE = Lane("users", "users", ("user", KUBECTL))


def server_lane(name: str) -> Lane:
    """Return the lane for an API server."""
    return Lane(f"apiserver/{name}", f"API server {name}", (name,), 3, f"apiserver {name}")


def process_lane(process: ProcessName) -> Lane:
    """Return the lane for a process. A kubelet uses its node's lane."""
    if process == KUBECTL:
        return USERS_LANE
    if is_kubelet(process):
        return node_lane(process.removeprefix(KUBELET_PREFIX))
    return Lane(f"process/{process}", process, column=1)


def node_lane(name: str) -> Lane:
    """Return the lane for a node and its kubelet."""
    return Lane(f"node/{name}", f"node {name}", (name, KUBELET_PREFIX + name), 2)


def is_outside_client(lane: str) -> bool:
    """Return whether a lane's ID is that of kubectl, or of another client that a test drives."""
    kind, _, name = lane.partition("/")
    return kind in (USERS_LANE.identity, "client") or name == CLIENTS_PROCESS or is_api_client(name)


def is_kubelet(name: str) -> bool:
    return name.startswith(KUBELET_PREFIX)
