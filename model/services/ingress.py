"""Ingress controller: routes an external request to a Service and to one of its pods.

Models the routing rules of ``networking/v1`` as ``ingress-nginx`` implements them. The most
specific host wins, then an exact path, then the longest prefix, then the first Ingress by name. The
controller sends requests directly to the pods in its own informer caches, bypassing the nodes'
proxy rules.

An ImplementationSpecific path is treated as a prefix. One controller serves all Ingress classes,
and it does not retry a request on another pod.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from wavetank.model.api.ingress import Ingress
from wavetank.model.api.json_mapping import Rest
from wavetank.model.api.meta import key_of
from wavetank.model.api.service import EndpointSlice, Service, ServicePort
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.client.controller import Controller
from wavetank.model.client.effects import Reconciled, Reconciling
from wavetank.model.client.view import View
from wavetank.model.machines.forwarding import Backend
from wavetank.model.program import program
from wavetank.model.semantic_types import ObjectKey, ProcessName
from wavetank.model.services.endpoints import by_port, usable
from wavetank.model.services.proxy import service_of
from wavetank.model.values import frozen


@frozen
class Way:
    """One Ingress route.

    - ``host``: a host name, a wildcard such as ``*.example.com``, or "" for any host.
    - ``path``, ``path_type``: the path, and Exact or Prefix; "" is the type of the default backend.
    - ``service``, ``port``: the key of the backend Service, and its port number or name.
    - ``of``: the key of the Ingress.
    """

    host: str
    path: str
    path_type: str
    service: ObjectKey
    port: int | str
    of: ObjectKey


def ways_of(ingress: Ingress) -> Iterator[Way]:
    """Yield the routes of an Ingress, with its default backend last."""
    spec, ingress_key = ingress.spec.rest, key_of(ingress)
    for _, rule in items_of(spec, "rules"):
        for _, each in items_of(within(rule, "http"), "paths"):
            kind = "Exact" if text_of(each, "pathType") == "Exact" else "Prefix"
            service, port = _backend(ingress, within(each, "backend"))
            if service:
                path = text_of(each, "path") or "/"
                yield Way(text_of(rule, "host"), path, kind, service, port, ingress_key)
    service, port = _backend(ingress, within(spec, "defaultBackend"))
    if service:
        yield Way("", "/", "", service, port, ingress_key)


def _backend(ingress: Ingress, backend: Rest) -> tuple[ObjectKey, int | str]:
    """Return a backend's Service key and port. The key is "" if the backend is not a Service."""
    service = within(backend, "service")
    name, port = text_of(service, "name"), within(service, "port")
    number = port.get("number")
    chosen = number if isinstance(number, int) else text_of(port, "name")
    return (f"{ingress.metadata.namespace}/{name}" if name else ""), chosen


def way_for(ingresses: Iterable[Ingress], host: str, path: str) -> Way | None:
    """Return the route for a request, or None if there is none (404).

    The host is matched first: a path that the matched host lacks does not fall back to a wildcard.
    """
    ways = [way for ingress in ingresses for way in ways_of(ingress)]
    for_host = [way for way in ways if way.path_type and is_for_host(way.host, host)]
    best = min(map(inexactness, for_host), default=0)
    matching = [w for w in for_host if inexactness(w) == best and is_for_path(w, path)]
    defaults = (way for way in ways if not way.path_type)
    return min(matching, key=rank, default=None) or min(defaults, key=rank, default=None)


def inexactness(way: Way) -> int:
    """Rank a route's host: 0 for an exact name, 1 for a wildcard domain, 2 for any host."""
    return 2 if not way.host else int(way.host.startswith("*."))


def is_for_host(wanted: str, host: str) -> bool:
    """Return whether a route's host matches this host. ``*`` matches exactly one DNS label."""
    if wanted.startswith("*."):
        return host.partition(".")[2] == wanted.removeprefix("*.") != ""
    return wanted in ("", host)


def is_for_path(way: Way, path: str) -> bool:
    """Return whether a route matches the path. A prefix must end at a path element boundary."""
    if way.path_type == "Exact":
        return path == way.path
    prefix = way.path.rstrip("/")
    return path == prefix or path.startswith(f"{prefix}/")


def rank(way: Way) -> tuple[bool, int, ObjectKey]:
    """Return the sort key for matching routes of one host. The lowest wins."""
    return way.path_type != "Exact", -len(way.path), way.of


@program
def _nothing_to_do(view: View, key: str) -> Reconciling:
    """Do nothing: routes are computed from the informer caches for each request."""
    yield from ()
    return Reconciled()


INGRESS_CONTROLLER = Controller(
    name=ProcessName("ingress-controller"),
    watches=("Ingress", "Service", "EndpointSlice"),
    reconcile=_nothing_to_do,
    keys=lambda view, event: (),
    for_kinds=("Ingress",),
)


def backends_of(view: View, way: Way) -> tuple[Backend, ...]:
    """Return the pods that may receive a route's requests, according to the controller's caches."""
    service = view.get(Service, way.service)
    port = None if service is None else port_of(service, way.port)
    if service is None or port is None:
        return ()
    slices = view.list(EndpointSlice, service.metadata.namespace)
    endpoints = by_port(each for each in slices if service_of(each) == way.service)
    return usable(endpoints.get((port.name, port.protocol), {}))


def port_of(service: Service, wanted: int | str) -> ServicePort | None:
    """Return the Service port that an Ingress refers to by number or by name, or None."""
    ports = (port for port in service.spec.ports if wanted in (port.port, port.name))
    return next(ports, None)
