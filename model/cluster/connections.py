"""Long-lived client connections to Services, as used for databases, queues and gRPC.

Models conntrack on top of kube-proxy's rules. A connection's backend is chosen when it is opened.
The connection lasts as long as the pod's containers run, regardless of changes to its endpoint.
There is at most one connection per client and name. The client notices a dead connection only when
it sends on it.
"""

from __future__ import annotations

from collections.abc import Sequence

from wavetank.model.api.meta import key_of
from wavetank.model.cluster.cluster import ClusterTransition, ControlPlane
from wavetank.model.cluster.processes import with_machine
from wavetank.model.cluster.subjects import OfNode
from wavetank.model.cluster.traffic import (
    BACKEND_CHOICES,
    ToService,
    lookup_service_port,
    request_service,
    service_addresses,
    why_not_request_service,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Rule, Transition
from wavetank.model.kubelet.status import sandbox_ip
from wavetank.model.machines.forwarding import Backend, Connection
from wavetank.model.machines.machine import Sandbox
from wavetank.model.semantic_types import NodeName
from wavetank.model.services.outcome import (
    ANSWERED,
    LOST,
    Continued,
    Requested,
    RequestOutcome,
    describe_client,
)
from wavetank.model.values import frozen


@frozen
class Connect(ToService):
    """A client in a pod opens a connection to a Service by name, and keeps it open."""

    def sentence(self) -> str:
        return f"{describe_client(self.node)} connects to {self.to}"


@frozen
class Continue(OfNode):
    """A client sends data over its existing connection.

    ``node``: the node where the client runs. ``to``: the name and port that it connected to.
    """

    to: str

    def sentence(self) -> str:
        return f"{describe_client(self.node)} reuses its connection to {self.to}"


def _tcp_service_addresses(plane: ControlPlane) -> tuple[str, ...]:
    """Return the TCP Service addresses, excluding the names of individual pods."""
    # A pod's name has one more dot than a Service's, and only other protocols have a slash.
    return tuple(
        address
        for address in service_addresses(plane)
        if address.count(".") == 1 and "/" not in address
    )


def _has_tcp_services(plane: ControlPlane) -> bool:
    return bool(_tcp_service_addresses(plane))


def _why_not_connect(plane: ControlPlane, action: Connect) -> str | None:
    if action.to in plane.machines[action.node].forwarding.connections:
        return "the client already has a connection"
    return why_not_request_service(plane, action)


def _open_connection(plane: ControlPlane, action: Connect) -> ClusterTransition:
    transition = request_service(plane, action)
    requested = next(each for each in transition.observed if isinstance(each, Requested))
    outcome = requested.outcome
    if outcome.fate != ANSWERED:
        return transition
    sandbox = plane.machines[outcome.node].pods[outcome.uid]
    service_and_port = lookup_service_port(plane, action.to)
    port = 0 if service_and_port is None else service_and_port[1].port
    connection = Connection(Backend(outcome.address, port), outcome.uid, _restart_count(sandbox))
    machine = transition.state.machines[action.node]
    connections = machine.forwarding.connections.set(action.to, connection)
    return Transition(
        _with_connections(transition.state, action.node, connections), transition.observed
    )


def _with_connections(
    plane: ControlPlane, node: NodeName, connections: FrozenMap[str, Connection]
) -> ControlPlane:
    machine = plane.machines[node]
    forwarding = evolve(machine.forwarding, connections=connections)
    return with_machine(plane, evolve(machine, forwarding=forwarding))


def _restart_count(sandbox: Sandbox) -> int:
    return sum(run.restarts for run in sandbox.containers)


def _why_not_send_data(plane: ControlPlane, action: Continue) -> str | None:
    is_connected = action.to in plane.machines[action.node].forwarding.connections
    return None if is_connected else "the client has no connection"


def _send_on_connection(plane: ControlPlane, action: Continue) -> ClusterTransition:
    connections = plane.machines[action.node].forwarding.connections
    connection = connections[action.to]
    outcome = connection_outcome(plane, connection)
    if outcome.fate != ANSWERED:
        plane = _with_connections(plane, action.node, connections.discard(action.to))
    service_and_port = lookup_service_port(plane, action.to)
    service = "" if service_and_port is None else key_of(service_and_port[0])
    observation = Continued(action.node, action.to, service, connection.uid, outcome)
    return Transition(plane, (observation,))


def connection_outcome(plane: ControlPlane, connection: Connection) -> RequestOutcome:
    """Return the result of sending on a connection.

    It succeeds only if the backend's containers have neither stopped nor restarted.
    """
    for node, machine in plane.machines.items():
        sandbox = machine.pods.get(connection.uid)
        if sandbox is None:
            continue
        if sandbox.state == "stopped" or _restart_count(sandbox) != connection.restarts:
            return RequestOutcome(
                LOST, f"the container that accepted the connection in pod {sandbox.key} has exited"
            )
        return RequestOutcome(ANSWERED, "", sandbox.key, sandbox.uid, node, sandbox_ip(sandbox))
    return RequestOutcome(LOST, f"pod IP {connection.backend.address} no longer exists")


def _connection_choices(plane: ControlPlane) -> tuple[Sequence[object], ...]:
    """Return the nodes and the Service addresses that a connection action can name."""
    return (plane.nodes, _tcp_service_addresses(plane))


def connection_rules() -> tuple[Rule[ControlPlane], ...]:
    """Return the rules for long-lived connections."""
    return (
        Rule(
            Connect,
            _open_connection,
            lambda plane: (*_connection_choices(plane), BACKEND_CHOICES),
            _why_not_connect,
            weight=3,
            allowed=_has_tcp_services,
        ),
        Rule(
            Continue,
            _send_on_connection,
            _connection_choices,
            _why_not_send_data,
            weight=5,
            allowed=_has_tcp_services,
        ),
    )
