"""What an update of a Service keeps of its addresses where the client says nothing of them.

Models ``NormalizeClusterIPs`` and ``patchAllocatedValues`` (pkg/registry/core/service). Rules of
this file: an old client knows ``clusterIP`` only, and ``clusterIPs`` follows it.
"""

from __future__ import annotations

from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.api.wire import implied_by
from wavetank.model.apiserver.addresses import (
    has_address,
    has_node_ports,
    is_health_checked,
    node_port,
    wants_node_ports,
)
from wavetank.model.apiserver.ip_families import FAMILIES_AT, IPS, POLICY, saying
from wavetank.model.apiserver.release import Release
from wavetank.model.evolve import evolve

_CHECK = "healthCheckNodePort"


def with_kept_addresses(old: Service, new: Service, release: Release) -> Service:
    """The Service as it is wanted, with the addresses and ports that it keeps."""
    was, spec = old.spec, new.spec
    if not release.looks_at_services_first:
        spec = _with_allocated(was, spec)
    before, now = was.rest.get(IPS), spec.rest.get(IPS)
    if was.cluster_ip == spec.cluster_ip:
        spec = saying(spec, IPS, now or before)
    elif now == before:
        spec = saying(spec, IPS, spec.cluster_ip and (spec.cluster_ip,))
    return evolve(new, spec=spec)


def _with_allocated(was: ServiceSpec, spec: ServiceSpec) -> ServiceSpec:
    if has_address(spec):
        spec = evolve(spec, cluster_ip=spec.cluster_ip or was.cluster_ip)
        spec = saying(spec, IPS, spec.rest.get(IPS) or was.rest.get(IPS))
    if wants_node_ports(was) and wants_node_ports(spec):
        used = [*map(node_port, spec.ports)]
        free = {each.name: node_port(each) for each in was.ports if node_port(each) not in used}
        ports = (_through(port, node_port(port) or free.get(port.name)) for port in spec.ports)
        spec = evolve(spec, ports=tuple(ports))
    if is_health_checked(spec):
        spec = saying(spec, _CHECK, spec.rest.get(_CHECK) or was.rest.get(_CHECK))
    return spec


def without_needless(old: Service, new: Service) -> Service:
    """The Service without what only its former type had, where the client has left it as it was.

    Models ``dropTypeDependentFields``.
    """
    was, spec, status = old.spec, new.spec, new.status
    needless = [] if is_health_checked(spec) else [_CHECK]
    if not has_address(spec):
        needless += [FAMILIES_AT, POLICY]
        spec = saying(spec, "internalTrafficPolicy", None)
        if (spec.cluster_ip, spec.rest.get(IPS)) == (was.cluster_ip, was.rest.get(IPS)):
            spec = saying(evolve(spec, cluster_ip=""), IPS, None)
    if not has_node_ports(spec):
        had = {0, *map(node_port, was.ports)}
        if has_node_ports(was) and had.issuperset(map(node_port, spec.ports)):
            spec = evolve(spec, ports=tuple(_through(port, None) for port in spec.ports))
        if not (has_address(spec) and spec.rest.get("externalIPs")):
            needless += ["externalTrafficPolicy"]
    if spec.type != "LoadBalancer":
        needless += ["allocateLoadBalancerNodePorts", "loadBalancerClass"]
        status = evolve(status, rest=status.rest.discard("loadBalancer"))
    for key in needless:
        if spec.rest.get(key) == was.rest.get(key, implied_by(was).get(key)):
            spec = saying(spec, key, None)
    return evolve(new, spec=spec, status=status)


def _through(port: ServicePort, number: int | None) -> ServicePort:
    rest = port.rest.set("nodePort", number) if number else port.rest.discard("nodePort")
    return evolve(port, rest=rest)
