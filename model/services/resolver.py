"""A pod's DNS resolver: which server it queries, and for which fully qualified names.

Models the ``resolv.conf`` that the kubelet writes (pkg/kubelet/network/dns/dns.go). The address of
cluster DNS is not modelled, so with ``dnsPolicy: None`` any private nameserver may be cluster DNS.
"""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import ip_address, ip_network
from typing import Any

from wavetank.model.api.pod import Pod
from wavetank.model.api.untyped_fields import enumerate_list_field, nested_object
from wavetank.model.services.cluster_dns import SERVICE_DNS_SUFFIX
from wavetank.model.services.network_policy import PRIVATE_CIDRS, SPECIAL_CLUSTER_CIDRS

CLUSTER_DOMAIN = "cluster.local"


def why_not_cluster_dns(pod: Pod) -> str:
    """Return why the pod does not query cluster DNS, or "" if it does."""
    fields = pod.spec.rest
    policy = fields.get("dnsPolicy") or "ClusterFirst"
    servers: Any = nested_object(fields, "dnsConfig").get("nameservers") or ()
    if policy == "None":
        if any(map(_may_be_cluster_dns, servers)):
            return ""
        return f"with dnsPolicy None the pod queries only {', '.join(servers)}"
    if policy == "Default":
        return "with dnsPolicy Default the pod uses its node's resolver"
    if policy == "ClusterFirst" and fields.get("hostNetwork"):
        return "with hostNetwork and dnsPolicy ClusterFirst the pod uses its node's resolver"
    return ""


def _may_be_cluster_dns(server: str) -> bool:
    try:
        address = ip_address(server)
    except ValueError:
        return False
    ranges = map(ip_network, (*PRIVATE_CIDRS, *SPECIAL_CLUSTER_CIDRS))
    return address.is_loopback or any(address in each for each in ranges)


def is_host_alias(pod: Pod, name: str) -> bool:
    """Return whether the pod's ``hostAliases`` define the name, so that it needs no DNS."""
    names: Iterator[Any] = (
        e.get("hostnames") for _, e in enumerate_list_field(pod.spec.rest, "hostAliases")
    )
    return any(name in (each or ()) for each in names)


def search_domains(pod: Pod) -> tuple[str, ...]:
    """Return the pod's search list. With ``dnsPolicy: None`` it has only what the pod gives."""
    configured: Any = nested_object(pod.spec.rest, "dnsConfig").get("searches") or ()
    cluster = (
        f"{pod.metadata.namespace}{SERVICE_DNS_SUFFIX}",
        f"svc.{CLUSTER_DOMAIN}",
        CLUSTER_DOMAIN,
    )
    return (*(() if pod.spec.rest.get("dnsPolicy") == "None" else cluster), *configured)


def service_queries(name: str, domains: tuple[str, ...]) -> Iterator[tuple[str, str]]:
    """Yield the queries for a name that can match a Service, in order.

    Each is the fully qualified name and the key of that Service.
    """
    searched = () if name.endswith(".") else (f"{name}.{each}" for each in domains)
    for query in (each.rstrip(".").lower() for each in (*searched, name)):
        labels = query.removesuffix(SERVICE_DNS_SUFFIX).split(".")
        if query.endswith(SERVICE_DNS_SUFFIX) and len(labels) in (2, 3):
            yield query, f"{labels[-1]}/{labels[-2]}"
