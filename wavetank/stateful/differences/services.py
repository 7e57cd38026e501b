"""Detects where the model gave Services addresses or endpoints that Kubernetes would not."""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import ip_network
from typing import Any

from wavetank.invariants.kube.oracle.names import ENDPOINT_SLICE_CONTROLLER
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.service import EndpointSlice, Service
from wavetank.model.api.service_validation import cluster_ips_of, ip_family_of
from wavetank.model.api.untyped_fields import enumerate_list_field
from wavetank.model.controllers.endpoint_slices import service_key_of_slice
from wavetank.stateful.differences.history import RunHistory

SMALLEST_SERVICE_RANGE = 256
"""The size of the API server's default ``--service-cluster-ip-range``, a /24."""

MAX_ENDPOINTS_ADDRESSES = 1000
"""``maxCapacity`` in pkg/controller/endpoint/endpoints_controller.go."""

_API_SERVICE = "default/kubernetes"
_GARBAGE_COLLECTOR_FINALIZERS = {"foregroundDeletion", "orphan"}


def held_slices(history: RunHistory) -> Iterator[str]:
    """Yield a cause for each Service that was synced while a finalizer held its deleted slice.

    Upstream drops such a slice from its list, but still tracks it unless it has deleted it itself.
    ``StaleSlices`` (k8s.io/endpointslice/util) then fails each sync until the slice is gone.
    """
    if not any(_is_held(new) for _, new in history.writes(EndpointSlice.kind)):
        return  # this spares the replay
    held: dict[str, str] = {}
    for _, event in history.events:
        if event.kind != EndpointSlice.kind:
            continue
        service = service_key_of_slice(event.obj)
        if event.writer == ENDPOINT_SLICE_CONTROLLER:
            if service in held.values():
                yield (
                    f"the EndpointSlices of Service {service} were written while a finalizer held "
                    "one that was deleted; Kubernetes writes none until that finalizer is removed"
                )
        elif event.verb == "deleted":
            held.pop(event.uid, None)
        elif service and _is_held(event.obj) and not is_deleting(event.before):
            held[event.uid] = service


def _is_held(endpoint_slice: EndpointSlice) -> bool:
    finalizers = set(endpoint_slice.metadata.finalizers) - _GARBAGE_COLLECTOR_FINALIZERS
    return is_deleting(endpoint_slice) and bool(finalizers)


def full_service_ranges(history: RunHistory) -> Iterator[str]:
    """Yield a cause if the run had more cluster IPs than the cluster is known to have room for."""
    created = sum(old is None for old, _ in history.writes(Service.kind))
    if not created:
        return
    initial = history.start.stored_objects(Service.kind)
    # The API server's own Service takes an address, whether or not the model has it.
    allocated = {_API_SERVICE, *(key_of(each) for each in initial if _has_ipv4_address(each))}
    capacity = _known_capacity(history, len(allocated))
    for old, new in history.writes(Service.kind):
        if old == new or not _has_ipv4_address(new):
            allocated.discard(key_of(new))
        else:
            allocated.add(key_of(new))
        if len(allocated) > capacity:
            yield (
                f"over {capacity} Services had a cluster IP, and Kubernetes rejects a Service if "
                "its range is full; if yours is larger, add a ServiceCIDR to the manifests"
            )
            return


def _has_ipv4_address(service: Service) -> bool:
    addresses = (each for each in cluster_ips_of(service.spec) if each != "None")
    return any(ip_family_of(each) == "IPv4" for each in addresses)


def _known_capacity(history: RunHistory, initial: int) -> int:
    """Return the addresses of a range that fits the initial Services, less its first and last."""
    size = SMALLEST_SERVICE_RANGE
    while size - 2 < initial:
        size *= 2
    stated = {
        ip_network(cidr, strict=False)
        for each in history.versions("ServiceCIDR")
        for cidr in encode_object(each).get("spec", {}).get("cidrs", ())
    }
    return max(size - 2, sum(each.num_addresses - 2 for each in stated if each.version == 4))


def large_endpoints(history: RunHistory) -> Iterator[str]:
    """Yield a cause for each Endpoints object that upstream's ``truncateEndpoints`` would cut."""
    large = {
        key_of(each)
        for each in history.versions("Endpoints")
        if _count_addresses(each) > MAX_ENDPOINTS_ADDRESSES
    }
    for key in sorted(large):
        service = history.end.stored_object(Service.kind, key)
        if service is not None and service.spec.selector:
            yield (
                f"Endpoints {key} had over {MAX_ENDPOINTS_ADDRESSES} addresses, and Kubernetes "
                "leaves out the rest; read the Service's EndpointSlices instead"
            )


def _count_addresses(endpoints: Any) -> int:
    return sum(
        len(subset.get(field) or ())
        for _, subset in enumerate_list_field(endpoints.rest, "subsets")
        for field in ("addresses", "notReadyAddresses")
    )
