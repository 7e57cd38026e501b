"""Service updates: preserves the cluster IPs and node ports that the client omits.

Models ``NormalizeClusterIPs`` and ``patchAllocatedValues`` (pkg/registry/core/service). An old
client knows only ``clusterIP``, so ``clusterIPs`` is kept in sync with it.
"""

from __future__ import annotations

from wavetank.model.api.json_mapping import implied_by
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.apiserver.ip_families import FAMILIES_AT, IPS, POLICY, saying
from wavetank.model.apiserver.release import Release
from wavetank.model.apiserver.service_allocation import (
    has_address,
    has_node_ports,
    is_health_checked,
    node_port,
    wants_node_ports,
)
from wavetank.model.evolve import evolve

_CHECK = "healthCheckNodePort"


def with_kept_addresses(old: Service, new: Service, release: Release) -> Service:
    """Return the new Service with omitted cluster IPs and node ports taken from the old one."""
    old_spec, spec = old.spec, new.spec
    if not release.looks_at_services_first:
        spec = _with_allocated(old_spec, spec)
    old_ips, new_ips = old_spec.rest.get(IPS), spec.rest.get(IPS)
    if old_spec.cluster_ip == spec.cluster_ip:
        spec = saying(spec, IPS, new_ips or old_ips)
    elif new_ips == old_ips:
        spec = saying(spec, IPS, spec.cluster_ip and (spec.cluster_ip,))
    return evolve(new, spec=spec)


def _with_allocated(old_spec: ServiceSpec, spec: ServiceSpec) -> ServiceSpec:
    if has_address(spec):
        spec = evolve(spec, cluster_ip=spec.cluster_ip or old_spec.cluster_ip)
        spec = saying(spec, IPS, spec.rest.get(IPS) or old_spec.rest.get(IPS))
    if wants_node_ports(old_spec) and wants_node_ports(spec):
        used = [*map(node_port, spec.ports)]
        free = {
            each.name: node_port(each) for each in old_spec.ports if node_port(each) not in used
        }
        ports = (_through(port, node_port(port) or free.get(port.name)) for port in spec.ports)
        spec = evolve(spec, ports=tuple(ports))
    if is_health_checked(spec):
        spec = saying(spec, _CHECK, spec.rest.get(_CHECK) or old_spec.rest.get(_CHECK))
    return spec


def without_needless(old: Service, new: Service) -> Service:
    """Drop the fields that only the Service's previous type needed, unless the client changed them.

    Models ``dropTypeDependentFields``.
    """
    old_spec, spec, status = old.spec, new.spec, new.status
    needless = [] if is_health_checked(spec) else [_CHECK]
    if not has_address(spec):
        needless += [FAMILIES_AT, POLICY]
        spec = saying(spec, "internalTrafficPolicy", None)
        if (spec.cluster_ip, spec.rest.get(IPS)) == (old_spec.cluster_ip, old_spec.rest.get(IPS)):
            spec = saying(evolve(spec, cluster_ip=""), IPS, None)
    if not has_node_ports(spec):
        old_ports = {0, *map(node_port, old_spec.ports)}
        if has_node_ports(old_spec) and old_ports.issuperset(map(node_port, spec.ports)):
            spec = evolve(spec, ports=tuple(_through(port, None) for port in spec.ports))
        if not (has_address(spec) and spec.rest.get("externalIPs")):
            needless += ["externalTrafficPolicy"]
    if spec.type != "LoadBalancer":
        needless += ["allocateLoadBalancerNodePorts", "loadBalancerClass"]
        status = evolve(status, rest=status.rest.discard("loadBalancer"))
    for key in needless:
        if spec.rest.get(key) == old_spec.rest.get(key, implied_by(old_spec).get(key)):
            spec = saying(spec, key, None)
    return evolve(new, spec=spec, status=status)


def _through(port: ServicePort, number: int | None) -> ServicePort:
    rest = port.rest.set("nodePort", number) if number else port.rest.discard("nodePort")
    return evolve(port, rest=rest)
