"""What an update of a Service keeps of its addresses where the client says nothing of them.

Models ``NormalizeClusterIPs`` and ``patchAllocatedValues`` (pkg/registry/core/service). Rules of
this file: an old client knows ``clusterIP`` only, and ``clusterIPs`` follows it.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.apiserver.addresses import (
    has_address,
    has_node_ports,
    is_health_checked,
    node_port,
)
from wavetank.model.apiserver.release import Release
from wavetank.model.evolve import evolve

_IPS, _POLICY, _CHECK = "clusterIPs", "ipFamilyPolicy", "healthCheckNodePort"


def with_kept_addresses(old: Service, new: Service, release: Release) -> Service:
    """The Service as it is wanted, with the addresses and ports that it keeps."""
    was, spec = old.spec, _normalised(old.spec, new.spec)
    spec = _without_needless(was, spec)
    if not release.looks_at_services_first:
        if has_address(was) and has_address(spec) and not spec.cluster_ip:
            spec = evolve(spec, cluster_ip=was.cluster_ip)
            spec = _with(spec, _IPS, was.rest.get(_IPS))
        if has_address(was) and has_address(spec) and not spec.rest.get(_IPS):
            spec = _with(spec, _IPS, (spec.cluster_ip,) if _IPS in was.rest else None)
        if has_node_ports(was) and has_node_ports(spec):
            used = [*map(node_port, spec.ports)]
            ports = {
                each.name: node_port(each) for each in was.ports if node_port(each) not in used
            }
            spec = evolve(spec, ports=tuple(_kept(port, ports) for port in spec.ports))
        for key in ("ipFamilies", _POLICY, *(_CHECK,) * is_health_checked(spec)):
            if has_address(spec) and key not in spec.rest:
                spec = _with(spec, key, was.rest.get(key))
        spec = _of_one_family(was, spec)
    return evolve(new, spec=spec)


def _of_one_family(was: ServiceSpec, spec: ServiceSpec) -> ServiceSpec:
    """The spec without its second address, where the client only says that it wants one.

    Models ``trimFieldsForDualStackDowngrade``.
    """
    if was.rest.get(_POLICY) in (None, "SingleStack") or spec.rest.get(_POLICY) != "SingleStack":
        return spec
    for key in (_IPS, "ipFamilies"):
        if spec.rest.get(key) == was.rest.get(key):
            spec = _with(spec, key, (spec.rest.get(key) or ())[:1])
    return spec


def _without_needless(was: ServiceSpec, spec: ServiceSpec) -> ServiceSpec:
    """The spec without what only the former type had, where the client has left it as it was.

    Models ``dropTypeDependentFields``.
    """
    if has_address(was) and not has_address(spec) and spec.cluster_ip == was.cluster_ip:
        spec = evolve(spec, cluster_ip="")
        for key in (_IPS, "ipFamilies", "ipFamilyPolicy", "internalTrafficPolicy"):
            spec = _with(spec, key, None)
    if has_node_ports(was) and not has_node_ports(spec):
        if {0, *map(node_port, was.ports)}.issuperset(map(node_port, spec.ports)):
            ports = tuple(evolve(port, rest=port.rest.discard("nodePort")) for port in spec.ports)
            spec = evolve(spec, ports=ports)
        spec = _with(spec, "externalTrafficPolicy", None)
    if was.type == "LoadBalancer" and spec.type != "LoadBalancer":
        spec = _with(_with(spec, "allocateLoadBalancerNodePorts", None), "loadBalancerClass", None)
    if not is_health_checked(spec) and spec.rest.get(_CHECK) == was.rest.get(_CHECK):
        spec = _with(spec, _CHECK, None)
    return spec


def _kept(port: ServicePort, before: dict[str, int]) -> ServicePort:
    number = before.get(port.name, 0)
    if node_port(port) or not number:
        return port
    return evolve(port, rest=port.rest.set("nodePort", number))


def _normalised(was: ServiceSpec, spec: ServiceSpec) -> ServiceSpec:
    """``clusterIPs`` as it follows from a change of ``clusterIP`` alone."""
    before, now = was.rest.get(_IPS) or (), spec.rest.get(_IPS) or ()
    if was.cluster_ip == spec.cluster_ip:
        return _with(spec, _IPS, before) if before and not now else spec
    if now != before:
        return spec
    return _with(spec, _IPS, (spec.cluster_ip,) if spec.cluster_ip else None)


def _with(spec: ServiceSpec, key: str, value: Any) -> ServiceSpec:
    rest = spec.rest.set(key, value) if value else spec.rest.discard(key)
    return evolve(spec, rest=rest)
