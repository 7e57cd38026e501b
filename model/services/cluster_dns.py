"""Cluster DNS: resolves Service and pod names to addresses.

Models CoreDNS with its ``kubernetes`` plugin, and version 1.1 of the Kubernetes DNS specification.
The server responds from its own informer caches, so a response may be stale. Names end in
``svc.cluster.local``, and a short name is resolved in the client's namespace.

Not modelled: caching of responses, and records by pod IP (``10-244-0-7.default.pod``).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.service import Endpoint, EndpointSlice, Service, ServicePort
from wavetank.model.client.controller import Controller, no_keys, reconcile_nothing
from wavetank.model.client.view import View
from wavetank.model.semantic_types import Address, Namespace, ProcessName
from wavetank.model.services.proxy import service_cluster_ip, slice_service_key
from wavetank.model.values import frozen

SERVICE_DNS_SUFFIX = ".svc.cluster.local"
"""The DNS suffix of all Service names."""


@frozen
class SrvRecord:
    """An SRV record: the ``port`` and the ``name`` of the target host."""

    port: int
    name: str


@frozen
class DnsRecords:
    """The DNS records of one name.

    - ``addresses``: the A records, without duplicates.
    - ``are_pods``: whether these are pod IPs rather than the Service's cluster IP.
    - ``alias``: the CNAME target, or "" for none.
    - ``places``: the SRV records.
    """

    addresses: tuple[Address, ...] = ()
    alias: str = ""
    places: tuple[SrvRecord, ...] = ()
    are_pods: bool = False


CLUSTER_DNS = Controller(
    name=ProcessName("cluster-dns"),
    watches=("Service", "EndpointSlice"),
    reconcile=reconcile_nothing,
    keys=no_keys,
)
"""The DNS server, which only responds to queries from its informer caches."""


def resolve_dns_name(view: View, name: str, namespace: Namespace = "default") -> DnsRecords | None:
    """Resolve a name for a pod in this namespace. Return None if it does not exist (NXDOMAIN).

    ``web`` resolves in the pod's namespace, and ``web.other`` in the namespace ``other``.
    """
    name = name.rstrip(".")
    short = name.removesuffix(SERVICE_DNS_SUFFIX)
    is_qualified = short != name
    for each in (short,) if is_qualified else (name.removesuffix(".svc"), f"{name}.{namespace}"):
        labels = each.split(".")
        if len(labels) > 1 and (found := _service_records(view, labels)) is not None:
            return found
    return None


def _service_records(view: View, labels: list[str]) -> DnsRecords | None:
    """Return the records of ``<hostname>.<service>.<namespace>`` or ``_<port>._<protocol>...``."""
    *prefix, name, namespace = labels
    key = f"{namespace}/{name}"
    service = view.get(Service, key)
    if service is None or len(prefix) > 2:
        return None
    if service.spec.type == "ExternalName":
        return None if prefix else DnsRecords(alias=str(service.spec.rest.get("externalName", "")))
    if len(prefix) == 2:
        return _srv_records(view, service, key, *prefix)
    if service.spec.cluster_ip != "None":
        return None if prefix else DnsRecords((service_cluster_ip(service),))
    hostname = prefix[0] if prefix else ""
    found = (
        endpoint.addresses[0]
        for _, endpoint in _published_endpoints(view, service, key)
        if not hostname or hostname == endpoint_hostname(endpoint)
    )
    addresses = tuple(dict.fromkeys(found))
    return DnsRecords(addresses, are_pods=True) if addresses or not hostname else None


def _published_endpoints(
    view: View, service: Service, key: str
) -> Iterator[tuple[EndpointSlice, Endpoint]]:
    """Yield the ready endpoints that a Service's name resolves to, each with its slice."""
    for endpoint_slice in view.list(EndpointSlice, service.metadata.namespace):
        if slice_service_key(endpoint_slice) == key:
            yield from (
                (endpoint_slice, endpoint)
                for endpoint in endpoint_slice.endpoints
                if is_published_in_dns(service, endpoint)
            )


def is_published_in_dns(service: Service, endpoint: Endpoint) -> bool:
    """Return whether DNS publishes this endpoint of a headless Service."""
    ready = endpoint.conditions.ready or service.spec.publish_not_ready_addresses
    return ready and bool(endpoint.addresses)


def endpoint_hostname(endpoint: Endpoint) -> str:
    """Return an endpoint's DNS label: its hostname, or else its IP address with dashes."""
    hostname = endpoint.rest.get("hostname")
    return str(hostname) if hostname else endpoint.addresses[0].replace(".", "-").replace(":", "-")


def _srv_records(
    view: View, service: Service, key: str, port_name: str, protocol: str
) -> DnsRecords | None:
    """Return the SRV records of a named port: for a headless Service, one per pod."""
    fqdn = f"{service.metadata.name}.{service.metadata.namespace}{SERVICE_DNS_SUFFIX}"

    def is_queried_port(name: str, port_protocol: str) -> bool:
        return f"_{name}" == port_name and f"_{port_protocol.lower()}" == protocol

    if service.spec.cluster_ip != "None":
        ports: Iterator[ServicePort] = (
            port for port in service.spec.ports if is_queried_port(port.name, port.protocol)
        )
        records = tuple(SrvRecord(port.port, fqdn) for port in ports)
    else:
        records = tuple(
            SrvRecord(port.port, f"{endpoint_hostname(endpoint)}.{fqdn}")
            for endpoint_slice, endpoint in _published_endpoints(view, service, key)
            for port in endpoint_slice.ports
            if port.port and is_queried_port(port.name, port.protocol)
        )
    return DnsRecords(places=tuple(dict.fromkeys(records))) if records else None
