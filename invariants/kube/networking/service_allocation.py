"""Service cluster IPs and node ports are unique and stable, and leaked ones are freed.

Source: Kubernetes documentation (Service). The Services themselves determine which addresses are in
use.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from ipaddress import ip_network
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, history, transition
from wavetank.invariants.kube.oracle.field_changes import (
    NEVER_REPLACED,
    forbidden_changes,
)
from wavetank.invariants.kube.oracle.public_facts import requests_in_flight
from wavetank.invariants.kube.oracle.state import runs_controllers, updated_objects
from wavetank.invariants.plurals import format_count
from wavetank.invariants.topics import Only
from wavetank.model.api.meta import key_of
from wavetank.model.api.service import Service
from wavetank.model.apiserver.range_allocator import (
    IP_RANGE_NAMES,
    NODE_PORT_RANGE_NAME,
    SERVICE_CIDRS,
    RangeAllocation,
)
from wavetank.model.apiserver.requests import Patch
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.semantic_types import ProcessName

MAX_CREATE_SECONDS = 180
"""The longest creation of a Service that is safe. (A request times out after 60 seconds.)

The repair loops run every three minutes, and may free the address of a slower creation.
"""

AllocationOwners = FrozenMap[str, str]
"""The Service that holds each cluster IP and node port."""


def _initial_allocations(plane: ControlPlane) -> AllocationOwners:
    """Return the Service that holds each cluster IP and node port at the start."""
    services = plane.stored_objects(Service.kind)
    return FrozenMap(
        {value: key_of(each) for each in services for value in allocated_ips_and_ports(each)}
    )


def allocated_ips_and_ports(service: Service) -> Iterator[str]:
    """Yield the Service's cluster IP and node ports, which no other Service may have."""
    spec = service.spec
    if spec.cluster_ip not in ("", "None"):
        yield spec.cluster_ip
    if spec.type in ("NodePort", "LoadBalancer"):
        ports = (port.rest.get("nodePort") for port in spec.ports)
        yield from (f"port {port}" for port in ports if port)
    if spec.type == "LoadBalancer" and spec.rest.get("healthCheckNodePort"):
        yield f"port {spec.rest['healthCheckNodePort']}"


AllocationTimes = FrozenMap[str, int]
"""A time in seconds for each Service, by key."""

_NO_PATCHES = AllocationTimes()


@ghost(
    "kube",
    start=lambda plane: AllocationTimes(),
    sees=(ApiEvent,),
    only=Only(requests=(Patch,)),
    of=(RangeAllocation.kind, Service.kind),
)
def patch_allocation_times(
    times: AllocationTimes, before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> AllocationTimes:
    """The time at which each unfinished patch of a Service first wrote to an allocator."""
    if not isinstance(event.request, Patch):
        return times
    key = event.request.key
    if event.kind == RangeAllocation.kind:
        return times if key in times else times.set(key, event.at)
    others = (each for each in requests_in_flight(before) if each is not event.request)
    is_last = not any(isinstance(each, Patch) and each.key == key for each in others)
    return times.discard(key) if event.kind == Service.kind and is_last else times


@history(
    "kube",
    source="kubernetes/kubernetes issues 37488, 54885; Service documentation",
    start=FrozenMap(),
    start_from=_initial_allocations,
    sees=(ApiEvent,),
    of=(RangeAllocation.kind, Service.kind),
    ghosts=(patch_allocation_times,),
)
def service_cluster_ips_and_node_ports_are_unique(
    holders: AllocationOwners, seen: ApiEvent, patched_since: AllocationTimes = _NO_PATCHES
) -> Generator[str, None, AllocationOwners]:
    """No two Services have the same cluster IP or node port.

    A Service whose creation or patch took more than three minutes is exempt. So is a value that a
    patch has released: ``Store.Update`` releases it before the write, which can be late or fail.
    """
    is_patch = isinstance(seen.request, Patch)
    if is_patch and (seen.kind, seen.verb) == (RangeAllocation.kind, "updated"):
        released = range_allocation_values(seen.before) - range_allocation_values(seen.obj)
        return FrozenMap({value: key for value, key in holders.items() if value not in released})
    if seen.kind != Service.kind:
        return holders
    old = set() if seen.before is None else set(allocated_ips_and_ports(seen.before))
    new = set() if seen.verb == "deleted" else set(allocated_ips_and_ports(seen.obj))
    for value in sorted(old - new):
        if holders.get(value) == seen.key:
            holders = holders.discard(value)
    started_at = patched_since.get(seen.key, seen.at) if is_patch else seen.at
    if seen.verb == "created":
        started_at = seen.obj.metadata.creation_timestamp
    if seen.at - started_at > MAX_CREATE_SECONDS:
        return holders
    for value in sorted(new - old):
        holder = holders.get(value, seen.key)
        if holder != seen.key:
            yield f"{seen.sentence()} with {value}, which is already allocated to Service {holder}"
        holders = holders.set(value, seen.key)
    return holders


@transition("kube", source="Service documentation: clusterIP", sees=(ApiEvent,), of=(Service.kind,))
def service_cluster_ip_is_immutable(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """An update never changes a Service's cluster IP to another address.

    A Service that becomes an ExternalName loses its address.
    """
    for event, _, _ in updated_objects(observed):
        yield from forbidden_changes(event, {"spec": {"clusterIP": NEVER_REPLACED}})


REPAIR_CONTROLLER = ProcessName("address-repair")


@eventually(
    "kube",
    source="ipallocator/controller/repair.go, numRepairsBeforeLeakCleanup",
    # Enough rounds for several runs of the repair loop, which frees a leak only after repeats.
    within=90,
    needs=runs_controllers(REPAIR_CONTROLLER),
)
def service_cluster_ips_do_not_leak(plane: ControlPlane) -> Iterator[str]:
    """If the repair loops run, the number of allocated cluster IPs eventually equals the number
    used.
    """
    addresses = [service.spec.cluster_ip for service in plane.stored_objects(Service.kind)]
    used_ipv4 = {address for address in addresses if "." in address}
    for allocation in plane.objects("RangeAllocation"):
        if allocation.metadata.name == IP_RANGE_NAMES["IPv4"] and len(allocation.given) != len(
            used_ipv4
        ):
            yield (
                f"the allocator has "
                f"{format_count(len(allocation.given), 'cluster IP')} allocated, but "
                f"Services use {len(used_ipv4)}"
            )


def range_allocation_values(allocation: Any) -> frozenset[str]:
    """Return the IPs or node ports that a RangeAllocation has handed out, as text."""
    name = allocation.metadata.name
    are_ports = name == NODE_PORT_RANGE_NAME
    network = ip_network(SERVICE_CIDRS["IPv6" if name == IP_RANGE_NAMES["IPv6"] else "IPv4"])
    return frozenset(f"port {n}" if are_ports else str(network[0] + n) for n in allocation.given)
