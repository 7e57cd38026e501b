"""kube-proxy: programs a node's kernel with the forwarding rules for Services.

Models ``pkg/proxy`` (iptables mode). The proxy reads Services and EndpointSlices from its own
informer caches, which can be stale. A node applies the rules last written, even while its proxy is
down. The rules of one Service are written atomically, and different Services one after another.

Load balancers and ``externalIPs`` forward to node ports. There is only one IP family.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.service import SERVICE_NAME_LABEL, EndpointSlice, Service
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.effects import Reconciled, Reconciling
from wavetank.model.client.view import View
from wavetank.model.machines.commands import Forward, Inspect
from wavetank.model.machines.forwarding import AT_NODES, Backend, Chain, Forwarding, destination
from wavetank.model.machines.machine import Machine
from wavetank.model.program import program
from wavetank.model.semantic_types import NodeName, ProcessName
from wavetank.model.services.endpoints import Endpoints, by_port, local, usable
from wavetank.model.services.topology_routing import near

KUBE_PROXY = "kube-proxy-"
"""The prefix of a proxy's process name. The node name follows."""

ALL = "all"
"""The work queue key at startup, which removes the rules of deleted Services."""


def kube_proxy(node: NodeName) -> Controller:
    """Return the kube-proxy controller for this node."""
    return Controller(
        name=ProcessName(KUBE_PROXY + node),
        watches=("Service", "EndpointSlice"),
        reconcile=reconcile,
        keys=_keys,
        first_keys=(ALL,),
        node=node,
    )


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    if event.kind == Service.kind:
        return (event.key,)
    key = service_of(event.obj)
    return (key,) if key else ()


def service_of(each: EndpointSlice) -> str:
    """Return the key of the Service that a slice belongs to, or "" if there is none."""
    name = each.metadata.labels.get(SERVICE_NAME_LABEL, "")
    return f"{each.metadata.namespace}/{name}" if name else ""


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Write one Service's forwarding rules from the informer caches."""
    machine: Machine = yield Inspect()
    if key == ALL:
        for service in forgotten(view, machine.forwarding):
            yield Forward(service)
        return None
    chains = chains_of(view, key, machine.node)
    yield Forward(key, tuple(chains.items()))
    return Reconciled()


def forgotten(view: View, rules: Forwarding) -> tuple[str, ...]:
    """Return the deleted Services that still have rules, which a starting proxy removes."""
    known = {chain.service for chain in rules.chains.values()}
    return tuple(sorted(each for each in known if view.get(Service, each) is None))


def address_of(service: Service) -> str:
    """Return the Service's cluster IP, or its key if the configuration assigns none."""
    return service.spec.cluster_ip or key_of(service)


def has_address(service: Service) -> bool:
    """Return whether the Service needs proxy rules: it is neither ExternalName nor headless."""
    return service.spec.type != "ExternalName" and service.spec.cluster_ip != "None"


def chains_of(view: View, key: str, node: Node) -> dict[str, Chain]:
    """Return this node's rules for a Service, by destination; empty if it has no cluster IP."""
    service = view.get(Service, key)
    if service is None or not has_address(service):
        return {}
    slices = view.list(EndpointSlice, service.metadata.namespace)
    port_endpoints = by_port(
        each for each in slices if service_of(each) == key and not is_deleting(each)
    )
    rest, chains = service.spec.rest, {}
    for port in service.spec.ports:
        endpoints = port_endpoints.get((port.name, port.protocol), {})
        internal_local = rest.get("internalTrafficPolicy") == "Local"
        at = destination(address_of(service), port.port, port.protocol)
        chains[at] = chain_of(service, endpoints, node, only_here=internal_local)
        node_port: Any = port.rest.get("nodePort")
        if node_port:
            external_local = rest.get("externalTrafficPolicy") == "Local"
            at = destination(AT_NODES, node_port, port.protocol)
            chains[at] = chain_of(service, endpoints, node, only_here=external_local)
    return chains


def chain_of(service: Service, endpoints: Endpoints, node: Node, *, only_here: bool) -> Chain:
    """Build the node's rule for these endpoints. ``only_here`` allows only local endpoints."""
    here = local(endpoints, node.metadata.name)
    anywhere = usable(near(endpoints, node))
    backends: tuple[Backend, ...] = usable(here) if only_here else anywhere
    return Chain(
        key_of(service),
        backends,
        is_dropped=only_here and bool(anywhere),
        is_near=bool(here),
        sticky_seconds=_sticky_seconds(service),
    )


def _sticky_seconds(service: Service) -> int:
    rest: Any = service.spec.rest
    if rest.get("sessionAffinity") != "ClientIP":
        return 0
    config = rest.get("sessionAffinityConfig") or {}
    return int((config.get("clientIP") or {}).get("timeoutSeconds") or 10_800)
