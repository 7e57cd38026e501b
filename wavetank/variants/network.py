"""Small ``network`` worlds that have what the plain one lacks: doors, names, ways in.

Rules of this file: one function a variant, with a sentence that says what can be met there.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from attrs import evolve

from wavetank.model.api.ingress import Ingress
from wavetank.model.api.meta import ObjectMeta, Unread
from wavetank.model.api.pod import Container, ContainerPort, PodSpec, pod_template
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec
from wavetank.model.cluster.config import DEFAULT_FAULTS, web_deployment
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.worlds.network import NetworkConfig

WEB = FrozenMap({"app": "web"})


def service(
    name: str, port: ServicePort, labels: FrozenMap[str, str] = WEB, **spec: Any
) -> Service:
    """A Service of one port; what is said besides goes into its spec as it is in a manifest."""
    typed = {key: spec.pop(key) for key in ("type", "cluster_ip") if key in spec}
    return Service(ObjectMeta(name), ServiceSpec(labels, (port,), rest=FrozenMap(spec), **typed))


def on_nodes(number: int) -> ServicePort:
    """Port 80, and this one on each node."""
    return ServicePort(80, 8080, rest=FrozenMap({"nodePort": number}))


def doors() -> NetworkConfig:
    """Services that keep their clients, and that answer only on nodes with a pod of their own."""
    near = service("near", ServicePort(80, 8080), internalTrafficPolicy="Local")
    sticky = FrozenMap({"clientIP": FrozenMap({"timeoutSeconds": 60})})
    return NetworkConfig(
        objects=(
            web_deployment(2),
            service(
                "web",
                ServicePort(80, 8080),
                sessionAffinity="ClientIP",
                sessionAffinityConfig=sticky,
            ),
            service("shop", on_nodes(30080), type="LoadBalancer", externalTrafficPolicy="Local"),
            near,
        ),
        edits=(service("near", ServicePort(81, 8080), internalTrafficPolicy="Local"),),
        wishes=8,
    )


def names() -> NetworkConfig:
    """A StatefulSet whose pods are asked for by their names, and a Service that comes and goes."""
    labels = FrozenMap({"app": "db"})
    pod = PodSpec((Container("db", "db:1", ports=(ContainerPort(5432, name="sql"),)),))
    db = StatefulSet(
        ObjectMeta("db"),
        StatefulSetSpec(2, LabelSelector(labels), pod_template(labels, pod), service_name="db"),
    )
    headless = service("db", ServicePort(5432, "sql"), labels, cluster_ip="None")
    return NetworkConfig(
        objects=(db, headless, service("reads", ServicePort(80, "sql"), labels)),
        edits=(service("more", ServicePort(80, "sql"), labels),),
        images=("db:2", "db:bad", "db:1"),
        bad_images=("db:bad",),
        wishes=8,
        faults=DEFAULT_FAULTS.set("crash process", 6),
    )


def ways() -> NetworkConfig:
    """An Ingress leads to two Deployments, by host and path."""
    api = web_deployment(1)
    labels = FrozenMap({"app": "api"})
    api = evolve(
        api,
        metadata=ObjectMeta("api", labels=labels),
        spec=evolve(
            api.spec,
            selector=LabelSelector(labels),
            template=pod_template(labels, api.spec.template.spec),
        ),
    )
    return NetworkConfig(
        objects=(
            web_deployment(2),
            api,
            service("web", ServicePort(80, 8080)),
            service("api", ServicePort(80, 8080, "http"), labels),
            ingress(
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
            ingress("rest", {"": {"/": ("api", 80)}, "*.example": {"/api": ("web", 80)}}),
        ),
        edits=(
            ingress("shop", {"*.example": {"/": ("api", "http")}}),
            ingress("other", {"shop.example": {"/api": ("web", 80), "= /api": ("api", 80)}}),
        ),
        wishes=8,
    )


def ingress(name: str, hosts: Mapping[str, Mapping[str, tuple[str, int | str]]]) -> Ingress:
    """An Ingress: by host and path, a Service with the number or name of its port.

    Paths are prefixes; ``= /cart`` is this one path.
    """

    def backend(to: str, port: int | str) -> FrozenMap[str, Any]:
        said = FrozenMap({"number" if isinstance(port, int) else "name": port})
        return FrozenMap({"service": FrozenMap({"name": to, "port": said})})

    rules = tuple(
        FrozenMap(
            {
                "host": host,
                "http": FrozenMap(
                    {
                        "paths": tuple(
                            FrozenMap(
                                {
                                    "path": path.removeprefix("= "),
                                    "pathType": "Exact" if path.startswith("= ") else "Prefix",
                                    "backend": backend(*to),
                                }
                            )
                            for path, to in paths.items()
                        )
                    }
                ),
            }
        )
        for host, paths in hosts.items()
    )
    return Ingress(ObjectMeta(name), Unread(FrozenMap({"rules": rules})))


def zones() -> NetworkConfig:
    """Services that want their requests answered in the client's zone, or on its node."""
    return NetworkConfig(
        objects=(
            web_deployment(3),
            service("web", ServicePort(80, 8080), trafficDistribution="PreferClose"),
            service("near", ServicePort(80, 8080), trafficDistribution="PreferSameNode"),
        ),
        wishes=8,
    )


VARIANTS: Mapping[str, NetworkConfig] = {
    make.__name__: make() for make in (doors, names, ways, zones)
}
"""All of them, by name."""
