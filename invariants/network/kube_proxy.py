"""What must hold of the rules by which nodes send connections to pods.

Sources: Kubernetes documentation (Virtual IPs and Service Proxies), KEP-1669, and
``kubernetes_invariants`` names in brackets. Rules of this file: who may be sent requests is told
here anew, from slices; no proxy is asked.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator, Mapping
from typing import Any

from attrs import frozen

from wavetank.invariants.invariant import eventually, history, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.model.api.service import EndpointSlice, Service, ServicePort
from wavetank.model.client.observed import Notified, ReconcileBegan
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.forwarding import Chain
from wavetank.model.machines.observed import RulesWritten
from wavetank.model.world import Action

PROXY_PROCESS_PREFIX = "kube-proxy-"
SERVICE_NAME_LABEL = "kubernetes.io/service-name"

Backends = frozenset[tuple[str, int]]
"""Addresses and ports of pods."""


def slices_of(service: Service, slices: Iterable[EndpointSlice]) -> list[EndpointSlice]:
    """Those that say that they are of this Service, and are not on their way out."""
    meta = service.metadata
    return [
        each
        for each in slices
        if each.metadata.namespace == meta.namespace
        and each.metadata.labels.get(SERVICE_NAME_LABEL) == meta.name
        and each.metadata.deletion_timestamp is None
    ]


def expected_backends(
    port: ServicePort, slices: Iterable[EndpointSlice], node: str = "", near: TopologyHints = ()
) -> Backends:
    """Where connections to this port may end; with a node: on that node alone.

    At pods that are ready. Where there are none, at those that are on their way out and still
    serve. ``near``: for which node and zone the pods should be meant, where all say for whom.
    """
    ready, leaving = set(), set()
    meant: dict[tuple[str, int], Mapping[str, Any]] = {}
    for each in slices:
        numbers = [p.port for p in each.ports if (p.name, p.protocol) == (port.name, port.protocol)]
        for endpoint in each.endpoints:
            if node and endpoint.node_name != node:
                continue
            says = endpoint.conditions
            for number in filter(None, numbers):
                if says.ready:
                    ready.add((endpoint.addresses[0], number))
                    hints: Any = endpoint.rest.get("hints")
                    meant[endpoint.addresses[0], number] = hints or {}
                elif says.serving and says.terminating:
                    leaving.add((endpoint.addresses[0], number))
    for kind, here in near:
        names = {
            at: {each["name"] for each in hints.get(kind) or ()} for at, hints in meant.items()
        }
        own = {at for at, said in names.items() if here in said}
        if own and all(names.values()):
            return frozenset(own)
    return frozenset(ready or leaving)


TopologyHints = tuple[tuple[str, str], ...]
"""(kind of hint, for whom): first for the node, then for its zone."""


def topology_hints_for(labels: Mapping[str, str], node: str) -> TopologyHints:
    """What hints may say of a node with these labels."""
    zone = labels.get("topology.kubernetes.io/zone", "")
    return (("forNodes", node), ("forZones", zone)) if zone else (("forNodes", node),)


def _hinted_backends(
    port: ServicePort, slices: Iterable[EndpointSlice], node: str, only_here: bool
) -> Iterator[Backends]:
    """Where connections may end for the sake of hints, whichever zone the node is in."""
    zones = {each.rest.get("zone") for one in slices for each in one.endpoints if each.rest}
    for zone in filter(None, zones) if not only_here else ():
        yield expected_backends(
            port, slices, "", topology_hints_for({"topology.kubernetes.io/zone": str(zone)}, node)
        )


def service_frontends(service: Service) -> Iterator[tuple[str, ServicePort, bool]]:
    """(destination, port, whether only the node's own pods may answer) for all that is reached."""
    spec = service.spec
    if spec.type == "ExternalName" or spec.cluster_ip == "None":
        return
    meta, said = service.metadata, spec.rest
    address = spec.cluster_ip or f"{meta.namespace}/{meta.name}"
    for port in spec.ports:
        protocol = "" if port.protocol == "TCP" else f"/{port.protocol}"
        at = f"{address}:{port.port}{protocol}"
        yield at, port, said.get("internalTrafficPolicy") == "Local"
        if port.rest.get("nodePort"):
            at = f"node:{port.rest['nodePort']}{protocol}"
            yield at, port, said.get("externalTrafficPolicy") == "Local"


def _chain_backends(chain: Chain | None) -> Backends:
    backends = () if chain is None else chain.backends
    return frozenset((each.address, each.port) for each in backends)


def _format_backends(ends: Backends) -> str:
    return ", ".join(f"{address}:{port}" for address, port in sorted(ends)) or "nobody"


@frozen
class ProxyViews:
    """What the proxies knew when they last began to work, by process."""

    views: FrozenMap[str, View] = FrozenMap()


@history(
    "network",
    source="Kubernetes documentation: Virtual IPs and Service Proxies; KEP-1669 [EP-4]",
    start=ProxyViews(),
    sees=(ReconcileBegan, RulesWritten),
    by=(PROXY_PROCESS_PREFIX,),
)
def a_node_sends_where_its_proxy_knows_pods(
    known: ProxyViews, seen: ReconcileBegan | RulesWritten
) -> Generator[str, None, ProxyViews]:
    """The rules that a proxy writes are what its caches show of the Service and its endpoints."""
    if isinstance(seen, ReconcileBegan):
        return ProxyViews(known.views.set(seen.process, seen.view))
    view = known.views[f"{PROXY_PROCESS_PREFIX}{seen.node}"]
    service = view.get(Service, seen.service)
    written, wanted = dict(seen.chains), set()
    if service is not None:
        slices = slices_of(service, view.list(EndpointSlice))
        for at, port, only_here in service_frontends(service):
            wanted.add(at)
            ends = expected_backends(port, slices, seen.node if only_here else "")
            if at not in written:
                yield f"{seen.sentence()}, and has no rule for {at}"
            elif _chain_backends(written[at]) not in (
                ends,
                *_hinted_backends(port, slices, seen.node, only_here),
            ):
                yield f"{seen.sentence()} at {at}; its proxy knows {_format_backends(ends)}"
    for at in sorted(set(written) - wanted):
        yield f"{seen.sentence()} at {at}, which is no place of that Service"
    return known


@eventually(
    "network",
    source="Kubernetes documentation: Virtual IPs and Service Proxies [EP-5]",
    within=rounds_to_converge,
)
def every_node_knows_every_service(plane: ControlPlane) -> Iterator[str]:
    """Every node sends connections where the endpoints of today are, and knows no others."""
    wanted = {}
    for service in plane.objects(Service.kind):
        slices = slices_of(service, plane.objects(EndpointSlice.kind))
        for at, port, only_here in service_frontends(service):
            wanted[at] = (port, slices, only_here)
    for node, machine in plane.machines.items():
        chains = machine.forwarding.chains
        near = topology_hints_for(machine.node.metadata.labels, node)
        for at, (port, slices, only_here) in wanted.items():
            ends = expected_backends(
                port, slices, node if only_here else "", () if only_here else near
            )
            if _chain_backends(chains.get(at)) != ends or at not in chains:
                yield (
                    f"node {node} sends what is for {at} to "
                    f"{_format_backends(_chain_backends(chains.get(at)))}, "
                    f"not to {_format_backends(ends)}"
                )
        for at in sorted(set(chains) - set(wanted)):
            yield f"node {node} has rules for {at}, which is no Service's any more"


@transition(
    "network",
    source="pkg/proxy/iptables: OnEndpointSliceAdd, Update and Delete [EP-5]",
    sees=(Notified,),
    by=(PROXY_PROCESS_PREFIX,),
)
def every_change_wakes_the_proxy(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Notified, ...]
) -> Iterator[str]:
    """A proxy that hears of a Service or of one of its slices, be it of their end, means to write
    that Service's rules."""
    for seen in (each for each in observed if each.process.startswith(PROXY_PROCESS_PREFIX)):
        for event in seen.events:
            meta = event.obj.metadata
            name = meta.name if event.kind == Service.kind else meta.labels.get(SERVICE_NAME_LABEL)
            if name and f"{meta.namespace}/{name}" not in after.processes[seen.process].queue:
                yield f"{seen.sentence()}, and leaves the rules of {name} as they are"
