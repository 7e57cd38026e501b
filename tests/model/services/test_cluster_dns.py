"""What names stand for, by the DNS specification of Kubernetes."""

from __future__ import annotations

from typing import Any

from wavetank.model.api.json_mapping import NOTHING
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
from wavetank.model.apiserver.watch_cache import Cached
from wavetank.model.client.index import Cache
from wavetank.model.client.view import View
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.services.cluster_dns import Place, Records, looked_up

SQL = ServicePort(5432, "sql", "sql")


def view(service: Service, *endpoints: Endpoint) -> View:
    """What cluster DNS knows of one Service."""
    labels = FrozenMap({SERVICE_NAME_LABEL: service.metadata.name})
    each = EndpointSlice(ObjectMeta("db-x", labels=labels), endpoints, (EndpointPort("sql", 5433),))

    def cache(obj: Any) -> Cache:
        key = f"default/{obj.metadata.name}"
        return Cache.of(FrozenMap({key: Cached(obj, 1)}))

    return View(("Service", "EndpointSlice"), (cache(service), cache(each)))


def member(number: int, ready: bool = True) -> Endpoint:
    called = NOTHING.set("hostname", f"db-{number}")
    return Endpoint((f"10.0.0.{number}",), EndpointConditions(ready, ready), rest=called)


def headless(**spec: Any) -> Service:
    return Service(ObjectMeta("db"), ServiceSpec(ports=(SQL,), cluster_ip="None", **spec))


def test_a_service_has_one_address_whatever_stands_behind_it() -> None:
    known = view(Service(ObjectMeta("db"), ServiceSpec(ports=(SQL,), cluster_ip="10.96.0.7")))
    for name in ("db", "db.default", "db.default.svc", "db.default.svc.cluster.local."):
        assert looked_up(known, name) == Records(("10.96.0.7",))
    assert looked_up(known, "db", namespace="other") is None
    assert looked_up(known, "db-0.db") is None
    assert looked_up(known, "_sql._tcp.db") == Records(
        places=(Place(5432, "db.default.svc.cluster.local"),)
    )


def test_a_headless_service_stands_for_its_pods_that_are_ready() -> None:
    known = view(headless(), member(0), member(1, ready=False))
    assert looked_up(known, "db") == Records(("10.0.0.0",), are_pods=True)
    assert looked_up(known, "db-0.db") == Records(("10.0.0.0",), are_pods=True)
    assert looked_up(known, "db-1.db") is None  # so members cannot find one that waits for them
    assert looked_up(known, "_sql._tcp.db") == Records(
        places=(Place(5433, "db-0.db.default.svc.cluster.local"),)
    )


def test_members_that_are_not_ready_are_found_where_the_service_says_so() -> None:
    known = view(headless(publish_not_ready_addresses=True), member(0, ready=False))
    assert looked_up(known, "db-0.db") == Records(("10.0.0.0",), are_pods=True)


def test_an_external_name_stands_for_another() -> None:
    spec = ServiceSpec(type="ExternalName", rest=NOTHING.set("externalName", "db.example.com"))
    assert looked_up(view(Service(ObjectMeta("db"), spec)), "db") == Records(alias="db.example.com")
