"""Allocation of cluster IPs (one per IP family) and node ports to Services.

Models ``alloc.go`` of pkg/registry/core/service/storage. The cluster is dual-stack with IPv4 as the
primary family. A Service gets one family unless its ``ipFamilyPolicy`` says otherwise.
``controllers/address_repair.py`` repairs leaked allocations.
"""

from __future__ import annotations

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.api.meta import key_of
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.api.service_validation import (
    addresses_of,
    family_of,
)
from wavetank.model.apiserver.effects import Part
from wavetank.model.apiserver.errors import invalid
from wavetank.model.apiserver.handler_options import Terms
from wavetank.model.apiserver.ip_families import FAMILIES_AT, IPS, saying, with_families
from wavetank.model.apiserver.range_allocator import (
    ADDRESSES,
    NETWORKS,
    NODE_PORTS,
    PORTS,
    Holder,
    address_at,
    is_taken,
    number_of,
    put_back,
    take,
)
from wavetank.model.apiserver.release import Release
from wavetank.model.apiserver.requests import Response, Told
from wavetank.model.evolve import evolve


def has_address(spec: ServiceSpec) -> bool:
    """Return whether the Service type uses ``clusterIP``; true for headless Services too."""
    return spec.type != "ExternalName"


def has_node_ports(spec: ServiceSpec) -> bool:
    """Return whether the Service type is exposed on a port of every node."""
    return spec.type in ("NodePort", "LoadBalancer")


def node_port(port: ServicePort) -> int:
    """Return the port's ``nodePort``, or 0 if it has none."""
    number: int = port.rest.get("nodePort", 0)
    return number


def health_check_port(spec: ServiceSpec) -> int:
    """Return the ``healthCheckNodePort`` (probed by load balancers), or 0 if there is none."""
    number: int = spec.rest.get("healthCheckNodePort", 0)
    return number


def node_ports(spec: ServiceSpec) -> tuple[int, ...]:
    """Return all node ports that the Service holds, including its health check port."""
    if not has_node_ports(spec):
        return ()
    checked = (health_check_port(spec),) if is_health_checked(spec) else ()
    return tuple(filter(None, (*map(node_port, spec.ports), *checked)))


def _named_ports(spec: ServiceSpec) -> set[int]:
    """Return the node ports in the spec. An update treats them as allocated, whatever the type."""
    return set(filter(None, map(node_port, spec.ports)))


def _own(service: Service | None) -> tuple[str, ...]:
    """Return the cluster IPs allocated to the Service."""
    if service is None or not has_address(service.spec):
        return ()
    return tuple(each for each in addresses_of(service.spec) if each != "None")


def _holder(service: Service, family: str, release: Release) -> Holder | None:
    metadata = service.metadata
    holder = Holder(family, metadata.namespace, metadata.name, metadata.creation_timestamp)
    return holder if release.keeps_ip_addresses else None


def give_to(service: Service, before: Service | None, terms: Terms) -> Part:
    """Allocate the Service's cluster IPs and node ports; return it, or an error response.

    ``before`` is the stored Service, or None on create. Its allocations are not repeated. The rest
    of the Service has not been validated yet.
    """
    if has_address(service.spec):
        given = yield from _with_addresses(service, before, terms)
        if isinstance(given, Response):
            return given
        service = given
    if not has_node_ports(service.spec):
        return service
    fresh: list[int] = []
    given = yield from _with_ports(service, before, fresh, terms)
    if isinstance(given, Response):
        yield from _give_back(service, before, fresh, terms)
    return given


def _with_addresses(service: Service, before: Service | None, terms: Terms) -> Part:
    """Allocate one cluster IP per family. If the second fails, the first leaks, as upstream."""
    spec, own = service.spec, _own(before)
    if terms.release.says_ip_families:
        settled = with_families(spec, ServiceSpec() if before is None else before.spec)
        if isinstance(settled, tuple):
            return invalid(service.kind, key_of(service), settled)
        spec = settled
    addresses = list(addresses_of(spec))
    is_headless = "None" in (spec.cluster_ip, before and before.spec.cluster_ip)
    families = () if is_headless else spec.rest.get(FAMILIES_AT, ("IPv4",))
    for index in range(len(own), len(families)):
        family, requested = families[index], "".join(addresses[index : index + 1])
        number = yield from _address_taken(service, family, requested, terms)
        if number is None:
            message = f"failed to allocate {requested}: it is taken, or not in {NETWORKS[family]}"
            if not requested:
                return _internal("failed to allocate a serviceIP: range is full")
            return invalid(service.kind, key_of(service), (Cause(f"spec.{IPS}", INVALID, message),))
        addresses[index : index + 1] = [address_at(number, family)]
    spec = evolve(spec, cluster_ip=addresses[0])
    return evolve(service, spec=saying(spec, IPS, tuple(addresses)))


def _address_taken(service: Service, family: str, requested: str, terms: Terms) -> Part:
    """Allocate the given address (any for "") and return its offset, or None if unavailable."""
    number = number_of(requested, family)
    if requested and number is None:
        return None
    if terms.dry_run:
        return number or 0
    if not service.metadata.name:  # an IPAddress cannot refer to an unnamed Service
        return None
    return (yield from take(ADDRESSES[family], number, _holder(service, family, terms.release)))


def _with_ports(service: Service, before: Service | None, fresh: list[int], terms: Terms) -> Part:
    """Allocate the Service's node ports, appending each new allocation to ``fresh``.

    On create, ports that differ only in protocol share one node port.
    """
    spec, ports = service.spec, list(service.spec.ports)
    own = () if before is None else _named_ports(before.spec)
    shared: dict[int, int] = {}
    for index, port in enumerate(spec.ports):
        number = node_port(port)
        if not number and not wants_node_ports(spec):
            continue
        if before is None:
            alike = (node_port(each) for each in ports if each.port == port.port)
            number = number or next(filter(None, alike), 0)
        if number not in ((shared.get(port.port),) if before is None else (*own, *fresh)):
            message = (
                f"{number} is already allocated, or not in {NODE_PORTS[0]} to {NODE_PORTS[-1]}"
            )
            number = yield from _port_taken(number, fresh, terms)
            if number is None:
                cause = Cause(f"spec.ports[{index}].nodePort", INVALID, message)
                return invalid(service.kind, key_of(service), (cause,))
        if (port.protocol, number) in (
            (each.protocol, node_port(each)) for each in ports[:index]
        ) and before:
            return Response(500, "", f"duplicate nodePort: {{{port.protocol} {number}}}")
        shared.setdefault(port.port, number)
        ports[index] = evolve(port, rest=port.rest.set("nodePort", number))
    spec = evolve(spec, ports=tuple(ports))
    if is_health_checked(spec) and not (before and is_health_checked(before.spec)):
        number = yield from _port_taken(health_check_port(spec), fresh, terms)
        if number is None:
            return _internal(f"failed to allocate HealthCheck NodePort {health_check_port(spec)}")
        spec = saying(spec, "healthCheckNodePort", number)
    return evolve(service, spec=spec)


def _port_taken(requested: int, fresh: list[int], terms: Terms) -> Part:
    """Allocate the given node port (any for 0) and return it, or None if it is unavailable.

    A dry run generates consecutive port numbers beyond the end of the range.
    """
    number = None
    if terms.dry_run:
        if requested not in fresh and not (yield from is_taken(PORTS, requested)):
            number = requested or max(fresh[-1] if fresh else NODE_PORTS.stop, 0) + 1
    elif not requested or requested in NODE_PORTS:
        number = yield from take(PORTS, requested or None)
    if number is not None:
        fresh.append(number)
    return number


def _internal(why: str) -> Response:
    return Told(
        500, "InternalError", f"Internal error occurred: {why}", causes=(Cause("", "", why),)
    )


def wants_node_ports(spec: ServiceSpec) -> bool:
    """Return whether node ports are allocated for ports that do not specify one."""
    if spec.type == "LoadBalancer":
        return spec.rest.get("allocateLoadBalancerNodePorts") is not False
    return spec.type == "NodePort"


def is_health_checked(spec: ServiceSpec) -> bool:
    """Return whether load balancers probe each node for local endpoints of the Service."""
    return spec.type == "LoadBalancer" and spec.rest.get("externalTrafficPolicy") == "Local"


def give_back(service: Service, terms: Terms, after: Service | None = None) -> Part:
    """Release the Service's allocations, except those that its next version, ``after``, keeps.

    Immutable allocations are matched by position, not by value: a different value in that position
    was never allocated.
    """
    ports = set(node_ports(service.spec))
    if after is not None:
        ports -= {*node_ports(after.spec), *_named_ports(after.spec)}
        if is_health_checked(after.spec) and is_health_checked(service.spec):
            ports.discard(health_check_port(service.spec))
    yield from _give_back(service, after, sorted(ports), terms)


def _give_back(service: Service, after: Service | None, ports: list[int], terms: Terms) -> Part:
    """Release ``ports``, and the cluster IPs beyond the number that ``after`` has."""
    if terms.dry_run:
        return
    kept = addresses_of(after.spec) if after else ()
    for address in _own(service)[len(kept) :]:
        family = family_of(address)
        number = number_of(address, family)
        if number is not None:
            yield from put_back(ADDRESSES[family], number, _holder(service, family, terms.release))
    for number in ports:
        yield from put_back(PORTS, number)
