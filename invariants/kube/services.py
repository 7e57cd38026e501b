"""What must hold of the addresses of Services, and of the endpoints behind them.

Rules of this file: whose an address is, the Services say; who runs, the machines.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator

from wavetank.invariants.invariant import always, eventually, history, transition
from wavetank.model.api.service import SERVICE_NAME_LABEL, EndpointSlice, Service
from wavetank.model.apiserver.ranges import ADDRESSES
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName, Uid
from wavetank.model.world import Action

SLOWEST = 180
"""Seconds that a Service may take to be made. (A request ends after 60.) Who takes longer may be
taken for dead by the repair loops, which look every three minutes."""

Holders = FrozenMap[str, str]
"""By address, and by port of the nodes, the Service that has it."""


def taken_by(service: Service) -> Iterator[str]:
    """What no other Service can have."""
    spec = service.spec
    if spec.cluster_ip not in ("", "None"):
        yield spec.cluster_ip
    if spec.type in ("NodePort", "LoadBalancer"):
        ports = (port.rest.get("nodePort") for port in spec.ports)
        yield from (f"port {port}" for port in ports if port)
    if spec.type == "LoadBalancer" and spec.rest.get("healthCheckNodePort"):
        yield f"port {spec.rest['healthCheckNodePort']}"


@history(
    "kube",
    source="kubernetes/kubernetes issues 37488, 54885; Service documentation [SVC-1, SVC-2]",
    start=FrozenMap(),
    sees=(ApiEvent,),
)
def each_service_has_an_address_of_its_own(
    holders: Holders, seen: ApiEvent
) -> Generator[str, None, Holders]:
    """No two Services have one address or one port, unless one was made too slowly."""
    if seen.kind != Service.kind:
        return holders
    had = set() if seen.before is None else set(taken_by(seen.before))
    has = set() if seen.verb == "deleted" else set(taken_by(seen.obj))
    for each in sorted(had - has):
        if holders.get(each) == seen.key:
            holders = holders.discard(each)
    if seen.verb == "created" and seen.at - seen.obj.metadata.creation_timestamp > SLOWEST:
        return holders
    for each in sorted(has - had):
        holder = holders.get(each, seen.key)
        if holder != seen.key:
            yield f"{seen.sentence()} with {each}, which Service {holder} has"
        holders = holders.set(each, seen.key)
    return holders


@always(
    "kube",
    source="kubernetes/kubernetes issue 47597; KEP-1669 [EP-1]",
    anomaly="J6",
)
def no_request_goes_to_a_pod_that_has_stopped(plane: ControlPlane) -> Iterator[str]:
    """A pod that was told to end is no ready endpoint any more when it has stopped."""
    stopped = {
        sandbox.uid: node
        for node, machine in plane.machines.items()
        for sandbox in machine.pods.values()
        if sandbox.state == "stopped"
    }
    if not stopped:
        return
    for each in plane.objects(EndpointSlice.kind):
        for endpoint in each.endpoints:
            uid = Uid("") if endpoint.target_ref is None else endpoint.target_ref.uid
            if endpoint.ready and uid in stopped:
                yield (
                    f"Service {each.metadata.name} still sends requests to {endpoint.pod}, which "
                    f"has stopped on {stopped[uid]}"
                )


@always(
    "kube",
    source="Kubernetes documentation: EndpointSlices, Duplicate endpoints [EP-3]",
    anomaly="J7",
)
def an_endpoint_is_in_one_slice(plane: ControlPlane) -> Iterator[str]:
    """No address is in two slices of a Service at once."""
    found: dict[tuple[str, str], str] = {}
    for each in plane.objects(EndpointSlice.kind):
        meta = each.metadata
        service = f"{meta.namespace}/{meta.labels.get(SERVICE_NAME_LABEL, '')}"
        for endpoint in each.endpoints:
            for address in endpoint.addresses:
                first = found.setdefault((service, address), meta.name)
                if first != meta.name:
                    yield (
                        f"{endpoint.pod or address} is in EndpointSlices {first} and {meta.name} "
                        f"of Service {service}"
                    )


REPAIRS = ProcessName("address-repair")


@eventually(
    "kube",
    source="ipallocator/controller/repair.go, numRepairsBeforeLeakCleanup [SVC-3]",
    within=90,
)
def no_address_is_lost(plane: ControlPlane) -> Iterator[str]:
    """Where the repair loops run, as many addresses are given away as Services have."""
    if REPAIRS not in plane.processes:
        return
    addresses = [service.spec.cluster_ip for service in plane.objects(Service.kind)]
    wanted = {address for address in addresses if "." in address}
    for each in plane.objects("RangeAllocation"):
        if each.metadata.name == ADDRESSES["IPv4"] and len(each.given) != len(wanted):
            yield f"{len(each.given)} addresses are given away, and Services have {len(wanted)}"


@transition(
    "kube", source="Service documentation: clusterIP [SVC-4]", sees=(ApiEvent,), of=(Service.kind,)
)
def a_service_keeps_its_address(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """No update gives a Service another address; one that becomes an ExternalName has none."""
    for seen in observed:
        if seen.kind == Service.kind and seen.verb == "updated":
            had, has = seen.before.spec.cluster_ip, seen.obj.spec.cluster_ip
            if had and has and had != has:
                yield f"{seen.sentence()}: it had {had}, and has {has}"
