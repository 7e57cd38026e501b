"""Endpoint selection: the endpoints of a Service to which a node routes connections.

Models ``CategorizeEndpoints`` (pkg/proxy/topology.go) and kube-proxy's endpoint cache, as pure
functions over endpoints. Zone and node hints are handled in ``topology_routing.py``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping

from wavetank.model.api.service import Endpoint, EndpointSlice
from wavetank.model.machines.forwarding import Backend
from wavetank.model.semantic_types import NodeName

PortKey = tuple[str, str]
"""The name and the protocol of a Service port."""

EndpointsByBackend = Mapping[Backend, Endpoint]
"""The endpoints of one Service port, keyed by address and port."""


def group_endpoints_by_port(slices: Iterable[EndpointSlice]) -> dict[PortKey, EndpointsByBackend]:
    """Group a Service's endpoints by port, dropping duplicates across slices."""
    by_port: dict[PortKey, dict[Backend, Endpoint]] = {}
    for each in slices:
        for port in each.ports:
            if not port.port:
                continue
            endpoints = by_port.setdefault((port.name, port.protocol), {})
            for endpoint in each.endpoints:
                if endpoint.addresses:
                    backend = Backend(endpoint.addresses[0], port.port)
                    endpoints[backend] = pick_among_duplicates(endpoints.get(backend), endpoint)
    return {
        port: dict(sorted(endpoints.items(), key=_backend_sort_key))
        for port, endpoints in by_port.items()
    }


def _backend_sort_key(item: tuple[Backend, Endpoint]) -> tuple[str, int]:
    return item[0].address, item[0].port


def pick_among_duplicates(known: Endpoint | None, other: Endpoint) -> Endpoint:
    """Choose between duplicate entries for one endpoint: the first wins."""
    return other if known is None else known


def usable_backends(endpoints: EndpointsByBackend) -> tuple[Backend, ...]:
    """Return the backends for new connections.

    These are the ready endpoints or, if there are none, the terminating ones that still serve.
    """
    ready = _filter_backends(endpoints, lambda each: each.conditions.ready)
    return ready or _filter_backends(endpoints, is_serving_terminating)


def is_serving_terminating(endpoint: Endpoint) -> bool:
    """Return whether the endpoint is a fallback: serving and terminating (KEP-1669, since 1.26)."""
    return endpoint.conditions.serving and endpoint.conditions.terminating


def _filter_backends(
    endpoints: EndpointsByBackend, predicate: Callable[[Endpoint], bool]
) -> tuple[Backend, ...]:
    return tuple(backend for backend, endpoint in endpoints.items() if predicate(endpoint))


def node_local_endpoints(endpoints: EndpointsByBackend, node: NodeName) -> EndpointsByBackend:
    """Return the endpoints on this node."""
    return {backend: each for backend, each in endpoints.items() if each.node_name == node}
