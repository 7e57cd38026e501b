"""Small ``network`` variants that add node ports, DNS names and Ingresses to the default.

Each variant is one function, whose docstring says what it exercises.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.core.variants.building_blocks import WEB, with_app_name
from wavetank.model.api.ingress import Ingress
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta, UntypedStruct
from wavetank.model.api.pod import Container, ContainerPort, PodSpec, pod_template
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec
from wavetank.model.assembled.network import NetworkConfig
from wavetank.model.cluster.config import DEFAULT_FAULTS, web_deployment
from wavetank.model.frozen_map import FrozenMap


def build_service(
    name: str, port: ServicePort, labels: FrozenMap[str, str] = WEB, **spec: Any
) -> Service:
    """Build a Service with one port. Other keyword arguments are spec fields, as in a manifest."""
    typed = {key: spec.pop(key) for key in ("type", "cluster_ip") if key in spec}
    return Service(ObjectMeta(name), ServiceSpec(labels, (port,), rest=FrozenMap(spec), **typed))


def node_port(number: int) -> ServicePort:
    """Return service port 80 with the nodePort ``number``."""
    return ServicePort(80, 8080, rest=FrozenMap({"nodePort": number}))


def traffic_policies() -> NetworkConfig:
    """Services with session affinity, and with Local internal and external traffic policies."""
    near = build_service("near", ServicePort(80, 8080), internalTrafficPolicy="Local")
    sticky = FrozenMap({"clientIP": FrozenMap({"timeoutSeconds": 60})})
    return NetworkConfig(
        objects=(
            web_deployment(2),
            build_service(
                "web",
                ServicePort(80, 8080),
                sessionAffinity="ClientIP",
                sessionAffinityConfig=sticky,
            ),
            build_service(
                "shop", node_port(30080), type="LoadBalancer", externalTrafficPolicy="Local"
            ),
            near,
        ),
        edits=(build_service("near", ServicePort(81, 8080), internalTrafficPolicy="Local"),),
        max_user_operations=8,
    )


def statefulset_dns() -> NetworkConfig:
    """A StatefulSet whose pods are addressed by DNS name, and a Service that is created and
    deleted.
    """
    labels = FrozenMap({"app": "db"})
    pod = PodSpec((Container("db", "db:1", ports=(ContainerPort(5432, name="sql"),)),))
    db = StatefulSet(
        ObjectMeta("db"),
        StatefulSetSpec(2, LabelSelector(labels), pod_template(labels, pod), service_name="db"),
    )
    headless = build_service("db", ServicePort(5432, "sql"), labels, cluster_ip="None")
    return NetworkConfig(
        objects=(db, headless, build_service("reads", ServicePort(80, "sql"), labels)),
        edits=(build_service("more", ServicePort(80, "sql"), labels),),
        images=("db:2", "db:bad", "db:1"),
        bad_images=("db:bad",),
        max_user_operations=8,
        faults=DEFAULT_FAULTS.set("crash process", 6),
    )


def ingress_routing() -> NetworkConfig:
    """Ingresses that route to two Deployments by host and path."""
    api = with_app_name(web_deployment(1), "api")
    return NetworkConfig(
        objects=(
            web_deployment(2),
            api,
            build_service("web", ServicePort(80, 8080)),
            build_service("api", ServicePort(80, 8080, "http"), api.spec.template.labels),
            build_ingress(
                "shop",
                {
                    "shop.example": {
                        "/": ("web", 80),
                        "/api": ("api", "http"),
                        "/api/old": ("web", 80),
                        "= /apis": ("web", 80),
                    }
                },
            ),
            build_ingress("rest", {"": {"/": ("api", 80)}, "*.example": {"/api": ("web", 80)}}),
        ),
        edits=(
            build_ingress("shop", {"*.example": {"/": ("api", "http")}}),
            build_ingress("other", {"shop.example": {"/api": ("web", 80), "= /api": ("api", 80)}}),
        ),
        max_user_operations=8,
    )


def build_ingress(name: str, hosts: Mapping[str, Mapping[str, tuple[str, int | str]]]) -> Ingress:
    """Build an Ingress from a map of host to path to Service name and port (number or name).

    Paths are prefixes; ``= /cart`` is an exact match.
    """

    def route(path: str, service: str, port: int | str) -> dict[str, Any]:
        port_field = {"number" if isinstance(port, int) else "name": port}
        return {
            "path": path.removeprefix("= "),
            "pathType": "Exact" if path.startswith("= ") else "Prefix",
            "backend": {"service": {"name": service, "port": port_field}},
        }

    rules = [
        {"host": host, "http": {"paths": [route(path, *to) for path, to in paths.items()]}}
        for host, paths in hosts.items()
    ]
    return Ingress(ObjectMeta(name), UntypedStruct(FrozenMap({"rules": freeze(rules)})))


def traffic_distribution() -> NetworkConfig:
    """Services whose traffic distribution prefers the client's zone or node."""
    return NetworkConfig(
        objects=(
            web_deployment(3),
            build_service("web", ServicePort(80, 8080), trafficDistribution="PreferClose"),
            build_service("near", ServicePort(80, 8080), trafficDistribution="PreferSameNode"),
        ),
        max_user_operations=8,
    )


VARIANTS: Mapping[str, NetworkConfig] = {
    make.__name__: make()
    for make in (traffic_policies, statefulset_dns, ingress_routing, traffic_distribution)
}
"""The variants, by name."""
