"""What names stand for, by the DNS specification of Kubernetes."""

from __future__ import annotations

from typing import Any

from wavetank.model.api.json_mapping import NO_UNTYPED_FIELDS
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.service import (
    SERVICE_NAME_LABEL,
    Endpoint,
    EndpointConditions,
    EndpointPort,
    EndpointSlice,
    Service,
    ServicePort,
    ServiceSpec,
)
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.client.index import InformerCache
from wavetank.model.client.view import View
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.services.cluster_dns import DnsRecords, SrvRecord, resolve_dns_name

SQL = ServicePort(5432, "sql", "sql")


def dns_view(service: Service, *endpoints: Endpoint) -> View:
    """What cluster DNS knows of one Service."""
    labels = FrozenMap({SERVICE_NAME_LABEL: service.metadata.name})
    each = EndpointSlice(ObjectMeta("db-x", labels=labels), endpoints, (EndpointPort("sql", 5433),))

    def cache(obj: Any) -> InformerCache:
        key = f"default/{obj.metadata.name}"
        return InformerCache.of(FrozenMap({key: CachedObject(obj, 1)}))

    return View(("Service", "EndpointSlice"), (cache(service), cache(each)))


def named_endpoint(number: int, ready: bool = True) -> Endpoint:
    called = NO_UNTYPED_FIELDS.set("hostname", f"db-{number}")
    return Endpoint((f"10.0.0.{number}",), EndpointConditions(ready, ready), rest=called)


def headless_service(**spec: Any) -> Service:
    return Service(ObjectMeta("db"), ServiceSpec(ports=(SQL,), cluster_ip="None", **spec))


def test_service_resolves_to_its_cluster_ip_regardless_of_endpoints() -> None:
    known = dns_view(Service(ObjectMeta("db"), ServiceSpec(ports=(SQL,), cluster_ip="10.96.0.7")))
    for name in ("db", "db.default", "db.default.svc", "db.default.svc.cluster.local."):
        assert resolve_dns_name(known, name) == DnsRecords(("10.96.0.7",))
    assert resolve_dns_name(known, "db", namespace="other") is None
    assert resolve_dns_name(known, "db-0.db") is None
    assert resolve_dns_name(known, "db.svc.cluster.local") is None
    assert resolve_dns_name(known, "db.default.svc.svc.cluster.local") is None
    assert resolve_dns_name(known, "_sql._tcp.db") == DnsRecords(
        places=(SrvRecord(5432, "db.default.svc.cluster.local"),)
    )


def test_headless_service_resolves_to_its_ready_pods() -> None:
    known = dns_view(headless_service(), named_endpoint(0), named_endpoint(1, ready=False))
    assert resolve_dns_name(known, "db") == DnsRecords(("10.0.0.0",), are_pods=True)
    assert resolve_dns_name(known, "db-0.db") == DnsRecords(("10.0.0.0",), are_pods=True)
    # An unready pod has no record, so members cannot find one that waits for them.
    assert resolve_dns_name(known, "db-1.db") is None
    assert resolve_dns_name(known, "_sql._tcp.db") == DnsRecords(
        places=(SrvRecord(5433, "db-0.db.default.svc.cluster.local"),)
    )


def test_unready_pods_resolve_with_publish_not_ready_addresses() -> None:
    known = dns_view(
        headless_service(publish_not_ready_addresses=True), named_endpoint(0, ready=False)
    )
    assert resolve_dns_name(known, "db-0.db") == DnsRecords(("10.0.0.0",), are_pods=True)


def test_external_name_resolves_to_a_cname() -> None:
    spec = ServiceSpec(
        type="ExternalName", rest=NO_UNTYPED_FIELDS.set("externalName", "db.example.com")
    )
    assert resolve_dns_name(dns_view(Service(ObjectMeta("db"), spec)), "db") == DnsRecords(
        alias="db.example.com"
    )
