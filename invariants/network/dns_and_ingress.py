"""What must hold of names and URLs: that they lead where the API says.

Sources: Kubernetes DNS-Based Service Discovery 1.1; Kubernetes documentation (Ingress), and
``kubernetes_invariants`` names in brackets. Rules of this file: both are told here anew, from what
those who answer have received.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import frozen

from wavetank.invariants.invariant import transition
from wavetank.invariants.network.kube_proxy import slices_of
from wavetank.model.api.ingress import Ingress
from wavetank.model.api.service import EndpointSlice, Service
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.services.outcome import Requested, Resolved
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

DNS_PROCESS, INGRESSES = ProcessName("cluster-dns"), ProcessName("ingress-controller")


def _informer_objects(plane: ControlPlane, process: ProcessName, kind: str) -> list[Any]:
    """The objects of a kind that the informer of a process has."""
    return [each.obj for _, each in plane.informers[kind][process].objects.items()]


@transition(
    "network",
    source="Kubernetes DNS-Based Service Discovery 1.1, sections 2.3 and 2.4 [DNS-1]",
    sees=(Resolved,),
)
def a_name_stands_for_what_dns_knows(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Resolved, ...]
) -> Iterator[str]:
    """A Service's name is its address; a headless one's, and that of one pod, is that of pods."""
    for seen in observed:
        *host, name, namespace = seen.name.split(".")
        its = [
            each
            for each in _informer_objects(before, DNS_PROCESS, "Service")
            if (each.metadata.name, each.metadata.namespace) == (name, namespace)
        ]
        wanted = _expected_addresses(before, its[0], host) if its else set()
        if set(seen.addresses) != wanted:
            yield f"{seen.sentence()}; DNS knows {', '.join(sorted(wanted)) or 'nobody'}"


def _expected_addresses(plane: ControlPlane, service: Service, host: list[str]) -> set[str]:
    """What a name within a Service stands for; the Service's own where there is no ``host``."""
    meta, spec = service.metadata, service.spec
    if spec.cluster_ip != "None":
        return set() if host else {spec.cluster_ip or f"{meta.namespace}/{meta.name}"}
    return {
        endpoint.addresses[0]
        for each in slices_of(service, _informer_objects(plane, DNS_PROCESS, EndpointSlice.kind))
        for endpoint in each.endpoints
        if endpoint.conditions.ready or spec.publish_not_ready_addresses
        if not host or endpoint.rest.get("hostname") == host[0]
    }


@transition(
    "network",
    source="Kubernetes documentation: Ingress, path types, hostname wildcards [ING-1]",
    sees=(Requested,),
)
def a_url_leads_where_its_ingress_says(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Requested, ...]
) -> Iterator[str]:
    """The most exact host has the say, then an exact path, then the longest prefix."""
    for seen in observed:
        if ":" in seen.to or not before.processes[INGRESSES].up:
            continue
        host, _, path = seen.to.partition("/")
        wanted = _expected_backends(
            _informer_objects(before, INGRESSES, Ingress.kind), host, f"/{path}"
        )
        if seen.service not in wanted:
            ours = seen.service or "nobody"
            yield f"{seen.sentence()}, of {ours}; it is for {' or '.join(sorted(wanted))}"


@frozen
class _IngressRule:
    """``vagueness`` of the host, whether the path ``fits``, its ``rank``, the ``service``."""

    vagueness: int
    fits: bool
    rank: tuple[bool, int]
    service: str


def _expected_backends(ingresses: list[Ingress], host: str, path: str) -> set[str]:
    """The Services that a URL may lead to; more than one where rules are equal, "" for none."""
    rules = [rule for each in ingresses for rule in _rules_for_host(each, host, path)]
    exactest = min((rule.vagueness for rule in rules), default=0)
    fitting = [rule for rule in rules if rule.fits and rule.vagueness == exactest]
    best = min((rule.rank for rule in fitting), default=None)
    if best is not None:
        return {rule.service for rule in fitting if rule.rank == best}
    left_over = [(each, each.spec.rest.get("defaultBackend")) for each in ingresses]
    return {_backend_service_key(each, said) for each, said in left_over if said} or {""}


def _rules_for_host(ingress: Ingress, host: str, path: str) -> Iterator[_IngressRule]:
    """The rules of an Ingress that are about this host."""
    said: Any = ingress.spec.rest
    asked = [each for each in path.split("/") if each]
    for rule in said.get("rules") or ():
        name = rule.get("host") or ""
        if name not in ("", host, f"*.{host.partition('.')[2]}"):
            continue
        vagueness = 0 if name == host else 1 if name else 2
        for way in (rule.get("http") or {}).get("paths") or ():
            wanted, is_exact = way.get("path") or "/", way.get("pathType") == "Exact"
            elements = [each for each in wanted.split("/") if each]
            fits = wanted == path if is_exact else asked[: len(elements)] == elements
            rank = (not is_exact, -len(wanted))
            yield _IngressRule(vagueness, fits, rank, _backend_service_key(ingress, way["backend"]))


def _backend_service_key(ingress: Ingress, backend: Any) -> str:
    name = (backend.get("service") or {}).get("name")
    return f"{ingress.metadata.namespace}/{name}" if name else ""
