"""The ends of a request's path: the node where it enters, and the pod to which it is delivered.

Clients' actions (``traffic.py``) and the query for failing requests share these rules.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from wavetank.model.api.network_policy import NetworkPolicy
from wavetank.model.api.pod import Pod
from wavetank.model.api.service import EndpointSlice, Service, ServicePort
from wavetank.model.evolve import evolve
from wavetank.model.identity_cache import memoize_recent_calls
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.kubelet.probes import probe_port
from wavetank.model.kubelet.status import pod_ip
from wavetank.model.machines.forwarding import NODE_ADDRESS_PLACEHOLDER, Backend, format_destination
from wavetank.model.machines.listening import accepts_connection, containers_declaring
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.model.map_index import MapIndex
from wavetank.model.semantic_types import Address, NodeName, Uid
from wavetank.model.services.network_policy import Peer, find_denial, pod_to_peer
from wavetank.model.services.outcome import ANSWERED, LOST, REFUSED, RequestOutcome

if TYPE_CHECKING:
    from wavetank.model.cluster.cluster import ControlPlane


def has_node_ports(service: Service) -> bool:
    """Return whether a Service is exposed through node ports."""
    return service.spec.type in ("NodePort", "LoadBalancer")


def node_port_destination(port: ServicePort) -> str:
    """Return the node port destination of a Service port, or "" if it has none."""
    number = port.rest.get("nodePort")
    return (
        format_destination(NODE_ADDRESS_PLACEHOLDER, number, port.protocol)
        if isinstance(number, int) and number
        else ""
    )


def is_powered_off(plane: ControlPlane, node: NodeName) -> bool:
    """Return whether a node has lost power and not rebooted, so that nothing runs on it."""
    machine = plane.machines[node]
    is_empty = not machine.pods and not machine.forwarding.chains
    return is_empty and not plane.processes[kubelet_process_name(node)].up


def deliver_under_policies(
    plane: ControlPlane, source: Peer, backend: Backend, protocol: str
) -> RequestOutcome:
    """Return the outcome of a connection to a backend, which the NetworkPolicies must allow."""
    outcome = evolve(backend_outcome(plane, backend), port=backend.port, protocol=protocol)
    policies = plane.stored_objects(NetworkPolicy.kind)
    pod = plane.object(Pod.kind, outcome.pod) if policies and outcome.pod else None
    if pod is None or pod.metadata.uid != outcome.uid or source.address == backend.address:
        return outcome
    denial = find_denial(policies, source, network_policy_peer(plane, pod), backend.port, protocol)
    return (
        outcome if denial is None else evolve(outcome, fate=LOST, why=str(denial), is_denied=True)
    )


def network_policy_peer(plane: ControlPlane, pod: Pod) -> Peer:
    """Return a running pod as NetworkPolicies see it."""
    namespace = plane.object("Namespace", pod.metadata.namespace)
    return pod_to_peer(pod, namespace and namespace.metadata.labels, pod_ip(pod.metadata.uid))


def backend_outcome(plane: ControlPlane, backend: Backend) -> RequestOutcome:
    """Return the outcome of a connection to a backend address."""
    found = _on_pod_network(plane, backend) or _on_host_network(plane, backend)
    if found is None:
        reason = f"pod IP {backend.address} no longer exists"
        return RequestOutcome(LOST, reason, address=backend.address)
    node, sandbox = found
    pod_fields = (sandbox.key, sandbox.uid, node, backend.address)
    now = plane.node_time(node)
    if accepts_connection(sandbox, backend.port, now, port_owners(plane, sandbox, backend.port)):
        return RequestOutcome(ANSWERED, "", *pod_fields)
    reason = "has stopped" if sandbox.state == "stopped" else "does not listen on the target port"
    return RequestOutcome(REFUSED, f"pod {sandbox.key} {reason}", *pod_fields)


def _on_host_network(plane: ControlPlane, backend: Backend) -> tuple[NodeName, Sandbox] | None:
    """Return the pod behind a port of a node's address, and a running one if there are several."""
    found = (
        (node, sandbox)
        for node, machine in plane.machines.items()
        if machine.address == backend.address
        for sandbox in machine.pods.values()
        if sandbox.host_address and _is_endpoint_for(plane, sandbox, backend.port)
    )
    return min(found, key=lambda each: each[1].state == "stopped", default=None)


def _is_endpoint_for(plane: ControlPlane, sandbox: Sandbox, port: int) -> bool:
    """Return whether a pod declares a port, or a Service sends it that port's traffic."""
    pod = plane.object(Pod.kind, sandbox.key)
    return bool(pod and containers_serving(pod, port)) or any(
        endpoint.target_ref and endpoint.target_ref.uid == sandbox.uid
        for listed in plane.stored_objects(EndpointSlice.kind)
        if port in (0, *(each.port for each in listed.ports))
        for endpoint in listed.endpoints
    )


def port_owners(plane: ControlPlane, sandbox: Sandbox, port: int) -> list[str]:
    """Return the containers of a running pod that serve a port, or [] if any of them may."""
    pod = plane.object(Pod.kind, sandbox.key) if port and len(sandbox.containers) > 1 else None
    if pod is None or pod.metadata.uid != sandbox.uid:
        return []
    return containers_serving(pod, port)


def containers_serving(pod: Pod, port: int) -> list[str]:
    """Return the containers that declare a port, or else those whose readiness probe uses it."""
    return containers_declaring(pod, port) or [
        each.name
        for each in (*pod.spec.init_containers, *pod.spec.containers)
        if each.readiness_probe and probe_port(each.readiness_probe, each) == port
    ]


def _on_pod_network(plane: ControlPlane, backend: Backend) -> tuple[NodeName, Sandbox] | None:
    """Return the pod that has the backend's address as its own."""
    for node in _NODES_BY_POD_ADDRESS.keys_with(plane.machines, (backend.address,)):
        return node, _sandboxes_by_address(plane.machines[node].pods)[backend.address]
    return None


@memoize_recent_calls(1024)
def _sandboxes_by_address(pods: Mapping[Uid, Sandbox]) -> dict[Address, Sandbox]:
    found: dict[Address, Sandbox] = {}
    for sandbox in pods.values():
        found.setdefault(pod_ip(sandbox.uid), sandbox)
    return found


_NODES_BY_POD_ADDRESS = MapIndex[Machine](lambda each: tuple(_sandboxes_by_address(each.pods)))
