"""The durability invariants report a write that etcd has lost."""

from __future__ import annotations

from attrs import evolve

from wavetank.invariants.kube.apiserver.durability import (
    acknowledged_create_is_durable,
    stored_object_changes_only_by_write,
)
from wavetank.invariants.kube.apiserver.resource_versions import resource_version_never_decreases
from wavetank.model.api.config import ConfigMap
from wavetank.model.api.kinds import store_key_of
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.apiserver.requests import Create, Response
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.clock import PassTime
from wavetank.model.etcd.mvcc import Store

TICK = PassTime(10)


def config_map(name: str) -> ConfigMap:
    return ConfigMap(ObjectMeta(name, uid=f"uid of {name}"))


def with_objects(*names: str) -> Store:
    store = Store()
    for name in names:
        store = store.put(store_key_of(config_map(name)), config_map(name))
    return store


def test_normal_store_progress_is_no_violation() -> None:
    store = with_objects("a", "b")
    gone = store.delete(store_key_of(config_map("a")))
    assert list(stored_object_changes_only_by_write(store, TICK, gone)) == []
    assert list(resource_version_never_decreases(store, TICK, gone)) == []


def test_store_that_lost_writes_is_reported() -> None:
    lost = with_objects("a", "other", "later")
    said = list(stored_object_changes_only_by_write(with_objects("a", "b"), TICK, lost))
    assert said == [
        "ConfigMap default/b (uid of b), last at resourceVersion 3, disappeared from etcd "
        "without being deleted"
    ]
    assert list(resource_version_never_decreases(lost, TICK, with_objects("a")))


def test_lost_acknowledged_create_is_reported() -> None:
    plane = KUBE.start(KUBE.config())
    obj = config_map("a")
    reported = Answered("kubectl", Create(obj), Response(201, obj=obj, resource_version=9))
    (said,) = acknowledged_create_is_durable(plane, TICK, plane, (reported,))
    assert "it is not in etcd" in said
    there = evolve(plane, store=plane.store.put(store_key_of(obj), obj))
    assert list(acknowledged_create_is_durable(plane, TICK, there, (reported,))) == []
