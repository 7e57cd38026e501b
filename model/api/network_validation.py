"""Validation of Ingresses, EndpointSlices and IPAddresses.

Models ``ValidateIngress`` (pkg/apis/networking/validation) and ``ValidateEndpointSlice``
(pkg/apis/discovery/validation). Follows the conventions of ``validation``.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.address import IPAddress
from wavetank.model.api.causes import DUPLICATE, INVALID, NOT_SUPPORTED, REQUIRED, Cause
from wavetank.model.api.container_validation import port_is_good
from wavetank.model.api.ingress import Ingress
from wavetank.model.api.json_mapping import Rest
from wavetank.model.api.label_validation import among, is_supported, named, needed
from wavetank.model.api.name_formats import (
    not_a_label,
    not_a_port_name,
    not_a_subdomain,
    not_an_address,
)
from wavetank.model.api.service import EndpointSlice
from wavetank.model.api.untyped_fields import items_of, text_of, within

Causes = Iterator[Cause]


def ingress(obj: Ingress) -> Causes:
    """Validate an Ingress."""
    spec = obj.spec.rest
    if not spec.get("rules") and spec.get("defaultBackend") is None:
        what = "either `defaultBackend` or `rules` must be specified"
        yield Cause("spec", INVALID, what)
    if spec.get("defaultBackend") is not None:
        yield from _backend(within(spec, "defaultBackend"), "spec.defaultBackend")
    for number, rule in items_of(spec, "rules"):
        at, host = f"spec.rules[{number}]", text_of(rule, "host")
        yield from _host(host, f"{at}.host")
        if rule.get("http") is None:
            continue
        if not within(rule, "http").get("paths"):
            yield Cause(f"{at}.http.paths", REQUIRED, "the field is missing")
        for position, http_path in items_of(within(rule, "http"), "paths"):
            yield from _way(http_path, f"{at}.http.paths[{position}]")
    yield from named(spec.get("ingressClassName"), not_a_subdomain, "spec.ingressClassName")
    for number, tls in items_of(spec, "tls"):
        at = f"spec.tls[{number}]"
        yield from named(tls.get("secretName") or None, not_a_subdomain, f"{at}.secretName")
        for place, host in enumerate(tls.get("hosts") or ()):
            yield from named(str(host).removeprefix("*."), not_a_subdomain, f"{at}.hosts[{place}]")


def _host(host: str, path: str) -> Causes:
    if host and not_an_address(host) is None:
        yield Cause(path, INVALID, "must be a DNS name, not an IP address")
    elif host and (why := not_a_subdomain(host.removeprefix("*."))) is not None:
        yield Cause(path, INVALID, f"{host!r}: {why}")


_NOT_IN_PATHS = ("//", "/./", "/../", "%2f", "%2F")


def _way(http_path: Rest, path: str) -> Causes:
    """Validate one HTTP path of an Ingress rule: its type, path and backend."""
    type, url_path = text_of(http_path, "pathType"), text_of(http_path, "path")
    if http_path.get("pathType") is None:
        yield Cause(f"{path}.pathType", REQUIRED, "pathType must be specified")
        return
    if type not in ("Exact", "Prefix", "ImplementationSpecific"):
        what = f"expected Exact, Prefix or ImplementationSpecific, found {type!r}"
        yield Cause(f"{path}.pathType", NOT_SUPPORTED, what)
    is_standard_type = type in ("Exact", "Prefix")
    if not url_path.startswith("/") and (url_path or is_standard_type):
        yield Cause(f"{path}.path", INVALID, f"must be an absolute path, found {url_path!r}")
    for part in _NOT_IN_PATHS if is_standard_type else ():
        if part in url_path:
            yield Cause(f"{path}.path", INVALID, f"must not contain {part!r}")
    yield from _backend(within(http_path, "backend"), f"{path}.backend")


def _backend(backend: Rest, path: str) -> Causes:
    """Validate an Ingress backend, which is either a Service port or a resource."""
    service, port = within(backend, "service"), within(backend, "service", "port")
    if backend.get("service") is None:
        if backend.get("resource") is None:
            yield Cause(path, INVALID, "resource or service backend is required")
        return
    if backend.get("resource") is not None:
        yield Cause(path, INVALID, "cannot set both resource and service backends")
        return
    name, number, port_name = text_of(service, "name"), port.get("number"), text_of(port, "name")
    if not name:
        yield Cause(f"{path}.service.name", REQUIRED, "the field is missing")
    elif (why := not_a_label(name)) is not None:
        yield Cause(f"{path}.service.name", INVALID, f"{name!r}: {why}")
    if port_name and number:
        yield Cause(path, INVALID, "cannot set both port name & port number")
    elif port_name and (why := not_a_port_name(port_name)) is not None:
        yield Cause(f"{path}.service.port.name", INVALID, f"{port_name!r}: {why}")
    elif number:
        yield from port_is_good(number, f"{path}.service.port.number")
    elif not port_name:
        yield Cause(path, REQUIRED, "port name or number is required")


def ip_address(obj: IPAddress) -> Causes:
    """Validate an IPAddress. Its parentRef must name a resource and an object."""
    parent = within(obj.spec.rest, "parentRef")
    if not parent:
        yield Cause("spec.parentRef", REQUIRED, "the field is missing")
        return
    for key in ("resource", "name"):
        if not text_of(parent, key):
            yield Cause(f"spec.parentRef.{key}", REQUIRED, "the field is missing")


def endpoint_slice(obj: EndpointSlice) -> Causes:
    """Validate an EndpointSlice: its ports, and that addresses match its addressType.

    The limit of 1,000 endpoints per slice is not checked here.
    """
    at, type = "discovery/v1/EndpointSlice", obj.address_type
    yield from (
        is_supported(type, at, "addressType", "addressType") if type else needed("", "addressType")
    )
    for number, port in enumerate(obj.ports):
        yield from named(port.name or None, not_a_label, f"ports[{number}].name")
        yield from among(port.protocol, ("SCTP", "TCP", "UDP"), f"ports[{number}].protocol")
        if any(each.name == port.name for each in obj.ports[:number]):
            yield Cause(f"ports[{number}].name", DUPLICATE, f"{port.name!r} is given twice")
    for number, endpoint in enumerate(obj.endpoints):
        at, node = f"endpoints[{number}]", endpoint.node_name or endpoint.rest.get("nodeName")
        yield from named(node, not_a_subdomain, f"{at}.nodeName")
        yield from named(endpoint.rest.get("hostname"), not_a_label, f"{at}.hostname")
        path = f"endpoints[{number}].addresses"
        if not endpoint.addresses:
            yield Cause(path, REQUIRED, "must contain at least 1 address")
        for place, address in enumerate(endpoint.addresses):
            check_format = not_a_subdomain if type == "FQDN" else not_an_address
            if type == "IPv4" and ":" in address:
                yield Cause(f"{path}[{place}]", INVALID, f"{address!r}: must be an IPv4 address")
            elif type == "IPv6" and "." in address and ":" not in address:
                yield Cause(f"{path}[{place}]", INVALID, f"{address!r}: must be an IPv6 address")
            elif (why := check_format(address)) is not None:
                yield Cause(f"{path}[{place}]", INVALID, f"{address!r}: {why}")
