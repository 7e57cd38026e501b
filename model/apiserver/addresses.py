"""What a Service has of the server's ranges: an address of each of its families, ports of nodes.

Models ``alloc.go`` of pkg/registry/core/service/storage. Rules of this file: the cluster has both
families, IPv4 first. A Service has one unless its ``ipFamilyPolicy`` says otherwise. What is leaked
is repaired in ``controllers/address_repair.py``.
"""

from __future__ import annotations

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.api.meta import key_of
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.api.service_validation import (
    addresses_of,
    family_of,
)
from wavetank.model.apiserver.asks import Part
from wavetank.model.apiserver.errors import invalid
from wavetank.model.apiserver.ip_families import FAMILIES_AT, IPS, saying, with_families
from wavetank.model.apiserver.ranges import (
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
from wavetank.model.apiserver.terms import Terms
from wavetank.model.evolve import evolve


def has_address(spec: ServiceSpec) -> bool:
    """Whether the Service is of a type that has an address of its own, or wants none."""
    return spec.type != "ExternalName"


def has_node_ports(spec: ServiceSpec) -> bool:
    """Whether it is reached through a port of every node."""
    return spec.type in ("NodePort", "LoadBalancer")


def node_port(port: ServicePort) -> int:
    """The port of every node that leads to it, 0 for none."""
    said: int = port.rest.get("nodePort", 0)
    return said


def health_check_port(spec: ServiceSpec) -> int:
    """The port on which each node tells load balancers whether it has pods of it, 0 for none."""
    said: int = spec.rest.get("healthCheckNodePort", 0)
    return said


def node_ports(spec: ServiceSpec) -> tuple[int, ...]:
    """All that the Service has of the ports of the nodes."""
    if not has_node_ports(spec):
        return ()
    checked = (health_check_port(spec),) if is_health_checked(spec) else ()
    return tuple(filter(None, (*map(node_port, spec.ports), *checked)))


def _named_ports(spec: ServiceSpec) -> set[int]:
    """An update takes these for the Service's own, even where its type was never given them."""
    return set(filter(None, map(node_port, spec.ports)))


def _own(service: Service | None) -> tuple[str, ...]:
    """The addresses that a Service has got."""
    if service is None or not has_address(service.spec):
        return ()
    return tuple(each for each in addresses_of(service.spec) if each != "None")


def _holder(service: Service, family: str, release: Release) -> Holder | None:
    about = service.metadata
    holder = Holder(family, about.namespace, about.name, about.creation_timestamp)
    return holder if release.keeps_ip_addresses else None


def give_to(service: Service, before: Service | None, terms: Terms) -> Part:
    """The Service with all the addresses and ports that it has to have, or why it gets none.

    ``before``: as it was, None for a new one. What it has already is not taken again. The rest of
    it is not yet known to be valid.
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
    """With one of each family. Where the second is refused the first leaks, as it really does."""
    spec, own = service.spec, _own(before)
    if terms.release.says_ip_families:
        settled = with_families(spec, ServiceSpec() if before is None else before.spec)
        if isinstance(settled, tuple):
            return invalid(service.kind, key_of(service), settled)
        spec = settled
    addresses = list(addresses_of(spec))
    is_headless = "None" in (spec.cluster_ip, before and before.spec.cluster_ip)
    families = () if is_headless else spec.rest.get(FAMILIES_AT, ("IPv4",))
    for place in range(len(own), len(families)):
        family, said = families[place], "".join(addresses[place : place + 1])
        number = yield from _address_taken(service, family, said, terms)
        if number is None:
            what = f"failed to allocate {said}: it is taken, or not in {NETWORKS[family]}"
            if not said:
                return _internal("failed to allocate a serviceIP: range is full")
            return invalid(service.kind, key_of(service), (Cause(f"spec.{IPS}", INVALID, what),))
        addresses[place : place + 1] = [address_at(number, family)]
    spec = evolve(spec, cluster_ip=addresses[0])
    return evolve(service, spec=saying(spec, IPS, tuple(addresses)))


def _address_taken(service: Service, family: str, said: str, terms: Terms) -> Part:
    """The number of that address, or of any for ""; None if it cannot be had."""
    number = number_of(said, family)
    if said and number is None:
        return None
    if terms.dry_run:
        return number or 0
    if not service.metadata.name:  # no IPAddress can refer to it
        return None
    return (yield from take(ADDRESSES[family], number, _holder(service, family, terms.release)))


def _with_ports(service: Service, before: Service | None, fresh: list[int], terms: Terms) -> Part:
    """With its node ports; ``fresh`` gets those that are taken, one by one.

    Of a new Service, ports that differ in their protocol alone share one.
    """
    spec, ports = service.spec, list(service.spec.ports)
    own = () if before is None else _named_ports(before.spec)
    shared: dict[int, int] = {}
    for place, port in enumerate(spec.ports):
        number = node_port(port)
        if not number and not wants_node_ports(spec):
            continue
        if before is None:
            alike = (node_port(each) for each in ports if each.port == port.port)
            number = number or next(filter(None, alike), 0)
        if number not in ((shared.get(port.port),) if before is None else (*own, *fresh)):
            what = f"{number} is already allocated, or not in {NODE_PORTS[0]} to {NODE_PORTS[-1]}"
            number = yield from _port_taken(number, fresh, terms)
            if number is None:
                cause = Cause(f"spec.ports[{place}].nodePort", INVALID, what)
                return invalid(service.kind, key_of(service), (cause,))
        if (port.protocol, number) in (
            (each.protocol, node_port(each)) for each in ports[:place]
        ) and before:
            return Response(500, "", f"duplicate nodePort: {{{port.protocol} {number}}}")
        shared.setdefault(port.port, number)
        ports[place] = evolve(port, rest=port.rest.set("nodePort", number))
    spec = evolve(spec, ports=tuple(ports))
    if is_health_checked(spec) and not (before and is_health_checked(before.spec)):
        number = yield from _port_taken(health_check_port(spec), fresh, terms)
        if number is None:
            return _internal(f"failed to allocate HealthCheck NodePort {health_check_port(spec)}")
        spec = saying(spec, "healthCheckNodePort", number)
    return evolve(service, spec=spec)


def _port_taken(said: int, fresh: list[int], terms: Terms) -> Part:
    """That port, or any for 0; None if it cannot be had. A dry run counts on, beyond the range."""
    number = None
    if terms.dry_run:
        if said not in fresh and not (yield from is_taken(PORTS, said)):
            number = said or max(fresh[-1] if fresh else NODE_PORTS.stop, 0) + 1
    elif not said or said in NODE_PORTS:
        number = yield from take(PORTS, said or None)
    if number is not None:
        fresh.append(number)
    return number


def _internal(why: str) -> Response:
    return Told(
        500, "InternalError", f"Internal error occurred: {why}", causes=(Cause("", "", why),)
    )


def wants_node_ports(spec: ServiceSpec) -> bool:
    """Whether it is given those that it does not name."""
    if spec.type == "LoadBalancer":
        return spec.rest.get("allocateLoadBalancerNodePorts") is not False
    return spec.type == "NodePort"


def is_health_checked(spec: ServiceSpec) -> bool:
    """Whether load balancers ask each node if it has pods of the Service."""
    return spec.type == "LoadBalancer" and spec.rest.get("externalTrafficPolicy") == "Local"


def give_back(service: Service, terms: Terms, after: Service | None = None) -> Part:
    """Give back what the Service has; ``after``: but what it goes on to have.

    What cannot change is known by its place: another number there was never taken.
    """
    ports = set(node_ports(service.spec))
    if after is not None:
        ports -= {*node_ports(after.spec), *_named_ports(after.spec)}
        if is_health_checked(after.spec) and is_health_checked(service.spec):
            ports.discard(health_check_port(service.spec))
    yield from _give_back(service, after, sorted(ports), terms)


def _give_back(service: Service, after: Service | None, ports: list[int], terms: Terms) -> Part:
    """These ports, and its addresses beyond as many as it has ``after``."""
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
