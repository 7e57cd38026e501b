"""What a Service has of the server's ranges: an address of each of its families, ports of nodes.

Models ``alloc.go`` of pkg/registry/core/service/storage. Rules of this file: the cluster has both
families, IPv4 first. A Service has one unless its ``ipFamilyPolicy`` says otherwise. What is leaked
is repaired in ``controllers/address_repair.py``.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.api.meta import key_of
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.api.service_validation import FAMILIES, addresses_of, family_of
from wavetank.model.apiserver.asks import Part
from wavetank.model.apiserver.errors import invalid
from wavetank.model.apiserver.ranges import (
    ADDRESSES,
    NETWORKS,
    NODE_PORTS,
    PORTS,
    Holder,
    address_at,
    number_of,
    put_back,
    take,
)
from wavetank.model.apiserver.release import Release
from wavetank.model.apiserver.terms import Terms
from wavetank.model.evolve import evolve

_FAMILIES, _POLICY, _IPS = "ipFamilies", "ipFamilyPolicy", "clusterIPs"


def has_address(spec: ServiceSpec) -> bool:
    """Whether the Service is of a type that has an address of its own, or wants none."""
    return spec.type != "ExternalName"


def has_node_ports(spec: ServiceSpec) -> bool:
    """Whether it is reached through a port of every node."""
    return spec.type in ("NodePort", "LoadBalancer")


def node_port(port: ServicePort) -> int:
    """The port of every node that leads to it, 0 for none."""
    said = port.rest.get("nodePort")
    return said if isinstance(said, int) else 0


def health_check_port(spec: ServiceSpec) -> int:
    """The port on which each node tells load balancers whether it has pods of it, 0 for none."""
    said = spec.rest.get("healthCheckNodePort")
    return said if isinstance(said, int) and spec.type == "LoadBalancer" else 0


def node_ports(spec: ServiceSpec) -> tuple[int, ...]:
    """All that the Service has of the ports of the nodes."""
    if not has_node_ports(spec):
        return ()
    return tuple(filter(None, (*map(node_port, spec.ports), health_check_port(spec))))


def _own(service: Service | None) -> tuple[str, ...]:
    """The addresses that a Service has got."""
    if service is None or not has_address(service.spec):
        return ()
    return tuple(each for each in addresses_of(service.spec) if each != "None")


def _holder(service: Service, family: str, release: Release) -> Holder:
    about = service.metadata
    return Holder(
        family, about.namespace, about.name, about.creation_timestamp, release.keeps_ip_addresses
    )


def give_to(service: Service, before: Service | None, terms: Terms) -> Part:
    """The Service with all the addresses and ports that it has to have, or why it gets none.

    ``before``: as it was, None for a new one. What it has already is not taken again.
    """
    key = key_of(service)
    spec = service.spec
    if has_address(spec):
        spec = with_families(spec, terms.release)
        causes = tuple(_two_of_one(spec))
        if causes:
            return invalid(service.kind, key, causes)
        if spec.cluster_ip == "None":
            spec = _said(spec, _IPS, addresses_of(spec))
        else:
            given = yield from _addresses_for(evolve(service, spec=spec), _own(before), terms)
            if isinstance(given, Cause):
                return invalid(service.kind, key, (given,))
            spec = _said(evolve(spec, cluster_ip=given[0]), _IPS, given)
    service = evolve(service, spec=spec)
    ports = yield from _ports_for(spec, () if before is None else node_ports(before.spec), terms)
    if isinstance(ports, Cause):
        if not terms.dry_run:
            fresh = tuple(each for each in _own(service) if each not in _own(before))
            yield from give_addresses_back(service, fresh, terms.release)
        return invalid(service.kind, key, (ports,))
    return evolve(service, spec=ports)


def with_families(spec: ServiceSpec, release: Release) -> ServiceSpec:
    """The spec with the families that its addresses are of (``initIPFamilyFields``)."""
    if not release.says_ip_families:
        return spec
    headless = spec.cluster_ip == "None"
    alone = headless and not spec.selector
    policy = spec.rest.get(_POLICY) or ("RequireDualStack" if alone else "SingleStack")
    said = () if headless else addresses_of(spec)
    families = spec.rest.get(_FAMILIES) or tuple(map(family_of, said)) or FAMILIES[:1]
    if policy != "SingleStack" and len(families) == 1:
        families = (*families, *(each for each in FAMILIES if each not in families))
    return _said(_said(spec, _POLICY, policy), _FAMILIES, families)


def _two_of_one(spec: ServiceSpec) -> Iterator[Cause]:
    """What a Service of one family has of two."""
    if spec.rest.get(_POLICY) != "SingleStack":
        return
    for what, given in (("addresses", addresses_of(spec)), ("families", spec.rest.get(_FAMILIES))):
        if len(given or ()) > 1:
            why = f"must be RequireDualStack or PreferDualStack where there are two {what}"
            yield Cause(f"spec.{_POLICY}", INVALID, why)


def _said(spec: ServiceSpec, key: str, value: Any) -> ServiceSpec:
    return evolve(spec, rest=spec.rest.set(key, value))


def _addresses_for(service: Service, own: tuple[str, ...], terms: Terms) -> Part:
    """An address of each family; or what is wrong, and then none is taken."""
    said = addresses_of(service.spec)
    fresh: list[str] = []
    given: list[str] = []
    for place, family in enumerate(service.spec.rest.get(_FAMILIES) or FAMILIES[:1]):
        address = said[place] if place < len(said) else ""
        if terms.dry_run:
            address = address or address_at(0, family)
        elif address not in own:
            number = number_of(address, family) if address else None
            taken = None
            if number is not None or not address:
                wanted = () if number is None else (number,)
                holder = _holder(service, family, terms.release)
                taken = yield from take(ADDRESSES[family], wanted, not wanted, holder)
            if taken is None:
                yield from give_addresses_back(service, tuple(fresh), terms.release)
                what = f"failed to allocate {address}: it is taken, or not in {NETWORKS[family]}"
                return Cause(f"spec.{_IPS}", INVALID, what)
            address = address_at(taken[0], family)
            fresh.append(address)
        given.append(address)
    return tuple(given)


def _ports_for(spec: ServiceSpec, own: tuple[int, ...], terms: Terms) -> Part:
    """The spec with all the node ports that it has to have, taken one by one; or what is wrong."""
    if not has_node_ports(spec):
        return spec
    fresh: list[int] = []

    def taken(said: int, path: str) -> Part:
        if said in own:
            return said
        numbers = None
        if terms.dry_run:
            numbers = (said or NODE_PORTS.stop + 1 + len(fresh),)
        elif not said or said in NODE_PORTS:
            numbers = yield from take(PORTS, (said,) if said else (), not said)
        if numbers is None:
            yield from _give_ports_back(() if terms.dry_run else tuple(fresh))
            what = f"{said} is already allocated, or not in {NODE_PORTS.start} to {NODE_PORTS[-1]}"
            return Cause(path, INVALID, what)
        fresh.extend(numbers)
        return numbers[0]

    by_port: dict[int, int] = {}  # ports that differ in their protocol alone share one
    ports = list(spec.ports)
    for place, port in enumerate(spec.ports):
        number = node_port(port) or by_port.get(port.port, 0)
        if not number and spec.rest.get("allocateLoadBalancerNodePorts") is False:
            continue
        if number != by_port.get(port.port):
            number = yield from taken(number, f"spec.ports[{place}].nodePort")
            if isinstance(number, Cause):
                return number
        by_port[port.port] = number
        ports[place] = evolve(port, rest=port.rest.set("nodePort", number))
    spec = evolve(spec, ports=tuple(ports))
    if not is_health_checked(spec):
        return spec
    checked = yield from taken(health_check_port(spec), "spec.healthCheckNodePort")
    return checked if isinstance(checked, Cause) else _said(spec, "healthCheckNodePort", checked)


def is_health_checked(spec: ServiceSpec) -> bool:
    """Whether load balancers ask each node if it has pods of the Service."""
    return spec.type == "LoadBalancer" and spec.rest.get("externalTrafficPolicy") == "Local"


def _give_ports_back(numbers: tuple[int, ...]) -> Part:
    for number in numbers:
        yield from put_back(PORTS, (number,))


def give_addresses_back(service: Service, addresses: tuple[str, ...], release: Release) -> Part:
    """Give these addresses back."""
    for address in addresses:
        family = family_of(address)
        number = number_of(address, family)
        if number is not None:
            holder = _holder(service, family, release)
            yield from put_back(ADDRESSES[family], (number,), holder)


def give_back(service: Service, release: Release, after: Service | None = None) -> Part:
    """Give back what the Service had; ``after``: but what it still has as it is now."""
    left = tuple(each for each in _own(service) if each not in _own(after))
    yield from give_addresses_back(service, left, release)
    still = () if after is None else node_ports(after.spec)
    yield from _give_ports_back(tuple(n for n in node_ports(service.spec) if n not in still))
