"""Invariants of the forwarding rules that kube-proxy programs on each node.

Sources: Kubernetes documentation (Virtual IPs and Service Proxies); KEP-1669. The expected backends
are computed from the EndpointSlices, without calling the model's proxy code.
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
"""A set of pod (address, port) pairs."""


def slices_of(service: Service, slices: Iterable[EndpointSlice]) -> list[EndpointSlice]:
    """Return the EndpointSlices that are labelled with this Service and are not being deleted."""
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
    """Return the backends for a Service port, limited to those on ``node`` if it is given.

    These are the ready endpoints or, if there are none, the terminating ones that are still
    serving. ``near`` selects endpoints by their node or zone hints, provided that all ready
    endpoints have them.
    """
    ready, terminating = set(), set()
    hints_by_backend: dict[tuple[str, int], Mapping[str, Any]] = {}
    for each in slices:
        numbers = [p.port for p in each.ports if (p.name, p.protocol) == (port.name, port.protocol)]
        for endpoint in each.endpoints:
            if node and endpoint.node_name != node:
                continue
            conditions = endpoint.conditions
            for number in filter(None, numbers):
                if conditions.ready:
                    ready.add((endpoint.addresses[0], number))
                    hints: Any = endpoint.rest.get("hints")
                    hints_by_backend[endpoint.addresses[0], number] = hints or {}
                elif conditions.serving and conditions.terminating:
                    terminating.add((endpoint.addresses[0], number))
    for kind, here in near:
        names = {
            at: {each["name"] for each in hints.get(kind) or ()}
            for at, hints in hints_by_backend.items()
        }
        preferred = {at for at, hinted in names.items() if here in hinted}
        if preferred and all(names.values()):
            return frozenset(preferred)
    return frozenset(ready or terminating)


TopologyHints = tuple[tuple[str, str], ...]
"""Pairs of (hint field, name) in order of preference: the node, then its zone."""


def topology_hints_for(labels: Mapping[str, str], node: str) -> TopologyHints:
    """Return the hints that select endpoints for a node with these labels."""
    zone = labels.get("topology.kubernetes.io/zone", "")
    return (("forNodes", node), ("forZones", zone)) if zone else (("forNodes", node),)


def _hinted_backends(
    port: ServicePort, slices: Iterable[EndpointSlice], node: str, only_here: bool
) -> Iterator[Backends]:
    """Yield the backend sets that topology hints allow, for each zone that the node could be in."""
    zones = {each.rest.get("zone") for one in slices for each in one.endpoints if each.rest}
    for zone in filter(None, zones) if not only_here else ():
        yield expected_backends(
            port, slices, "", topology_hints_for({"topology.kubernetes.io/zone": str(zone)}, node)
        )


def service_frontends(service: Service) -> Iterator[tuple[str, ServicePort, bool]]:
    """Yield (destination, port, whether the traffic policy is Local) for each Service frontend."""
    spec = service.spec
    if spec.type == "ExternalName" or spec.cluster_ip == "None":
        return
    meta, fields = service.metadata, spec.rest
    address = spec.cluster_ip or f"{meta.namespace}/{meta.name}"
    for port in spec.ports:
        protocol = "" if port.protocol == "TCP" else f"/{port.protocol}"
        at = f"{address}:{port.port}{protocol}"
        yield at, port, fields.get("internalTrafficPolicy") == "Local"
        if port.rest.get("nodePort"):
            at = f"node:{port.rest['nodePort']}{protocol}"
            yield at, port, fields.get("externalTrafficPolicy") == "Local"


def _chain_backends(chain: Chain | None) -> Backends:
    backends = () if chain is None else chain.backends
    return frozenset((each.address, each.port) for each in backends)


def _format_backends(ends: Backends) -> str:
    return ", ".join(f"{address}:{port}" for address, port in sorted(ends)) or "no endpoints"


@frozen
class ProxyViews:
    """Each proxy's informer caches at the start of its last sync, by process name."""

    views: FrozenMap[str, View] = FrozenMap()


@history(
    "network",
    source="Kubernetes documentation: Virtual IPs and Service Proxies; KEP-1669",
    start=ProxyViews(),
    sees=(ReconcileBegan, RulesWritten),
    by=(PROXY_PROCESS_PREFIX,),
)
def a_node_sends_where_its_proxy_knows_pods(
    known: ProxyViews, seen: ReconcileBegan | RulesWritten
) -> Generator[str, None, ProxyViews]:
    """The rules that kube-proxy writes match the Service and EndpointSlices in its informer
    caches.
    """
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
                yield f"{seen.sentence()}, but has no rule for the Service's address {at}"
            elif _chain_backends(written[at]) not in (
                ends,
                *_hinted_backends(port, slices, seen.node, only_here),
            ):
                yield (
                    f"{seen.sentence()}; expected the backends of {at} to be "
                    f"{_format_backends(ends)}, according to kube-proxy's cache"
                )
    for at in sorted(set(written) - wanted):
        yield f"{seen.sentence()}, but {at} is not an address of that Service"
    return known


@eventually(
    "network",
    source="Kubernetes documentation: Virtual IPs and Service Proxies",
    within=rounds_to_converge,
)
def every_node_knows_every_service(plane: ControlPlane) -> Iterator[str]:
    """Every node's rules eventually match the current Services and endpoints, with no stale
    rules.
    """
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
                    f"node {node} forwards {at} to "
                    f"{_format_backends(_chain_backends(chains.get(at)))}; expected "
                    f"{_format_backends(ends)}"
                )
        for at in sorted(set(chains) - set(wanted)):
            yield f"node {node} has stale rules for {at}, which no longer belongs to any Service"


@transition(
    "network",
    source="pkg/proxy/iptables: OnEndpointSliceAdd, Update and Delete",
    sees=(Notified,),
    by=(PROXY_PROCESS_PREFIX,),
)
def every_change_wakes_the_proxy(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Notified, ...]
) -> Iterator[str]:
    """Every Service or EndpointSlice event, including a deletion, queues a kube-proxy sync.

    The sync is of the Service that the event concerns.
    """
    for seen in (each for each in observed if each.process.startswith(PROXY_PROCESS_PREFIX)):
        for event in seen.events:
            meta = event.obj.metadata
            name = meta.name if event.kind == Service.kind else meta.labels.get(SERVICE_NAME_LABEL)
            if name and f"{meta.namespace}/{name}" not in after.processes[seen.process].queue:
                yield (
                    f"{seen.sentence()}, but does not queue a sync of the rules for Service {name}"
                )
