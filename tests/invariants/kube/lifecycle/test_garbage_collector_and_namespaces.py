"""The invariants of garbage collection and namespace deletion, on valid and invalid input."""

from __future__ import annotations

from typing import Any

from attrs import evolve

from tests.invariants.kube.running_pod import KEY, UID
from tests.model.controllers.conftest import ControllerDriver
from wavetank.invariants.kube.controllers.dependents import (
    workload_eventually_adopts_matching_orphans,
)
from wavetank.invariants.kube.lifecycle.garbage_collector import (
    gc_eventually_deletes_objects_of_deleted_owners,
    gc_never_deletes_object_with_live_owner,
)
from wavetank.invariants.kube.lifecycle.garbage_collector_finalizers import (
    OrphanedDependents,
    gc_eventually_removes_its_finalizers,
    gc_orphan_policy_keeps_dependents,
    orphaned_dependents,
)
from wavetank.invariants.kube.lifecycle.namespaces import (
    namespace_deletion_completes,
    namespace_deletion_removes_pods_first,
    namespace_removed_only_when_empty,
    namespace_terminating_rejects_creates,
)
from wavetank.invariants.kube.oracle.names import GARBAGE_COLLECTOR, GARBAGE_COLLECTORS
from wavetank.invariants.kube.storage.attachments import BINDER
from wavetank.invariants.kube.storage.persistent_volumes import pv_pvc_binding_is_one_to_one
from wavetank.invariants.reference.lifecycle.garbage_collector_finalizers import (
    gc_foreground_waits_for_blocking_dependents,
)
from wavetank.invariants.reference.lifecycle.garbage_collector_syncs import (
    gc_deletes_with_uid_precondition,
)
from wavetank.model.api.config import ConfigMap
from wavetank.model.api.kinds import owner_of, store_key_of
from wavetank.model.api.meta import ObjectMeta, OwnerReference, key_of
from wavetank.model.api.namespace import Namespace, NamespaceSpec
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolume, PersistentVolumeSpec
from wavetank.model.api.workloads import ReplicaSet, ReplicaSetSpec
from wavetank.model.apiserver.requests import Delete, Update
from wavetank.model.apiserver.watch_cache import ALL_KINDS_STREAM, CachedObject, init_watch_cache
from wavetank.model.assembled.served import served_model
from wavetank.model.client.index import InformerCache
from wavetank.model.client.observed import Asked
from wavetank.model.client.view import View
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.processes import crash_process, start_process
from wavetank.model.controllers.garbage_collector import ALL_KINDS_GARBAGE_COLLECTOR
from wavetank.model.controllers.replica_set import REPLICA_SET_CONTROLLER
from wavetank.model.evolve import evolve as changed
from wavetank.model.frozen_map import FrozenMap

TICK = PassTime(10)
EMPTY = served_model().start(KubeConfig(objects=()))


def config_map(name: str, *owned_by: ConfigMap, **metadata: Any) -> ConfigMap:
    """A ConfigMap, which others own."""
    references = tuple(
        OwnerReference("ConfigMap", owner.metadata.name, owner.metadata.uid, api_version="v1")
        for owner in owned_by
    )
    uid = f"uid of {name}"
    return ConfigMap(ObjectMeta(name, uid=uid, owner_references=references, **metadata))


def cluster_with(*objects: Any) -> ControlPlane:
    """The empty cluster with these objects, which its API servers have seen."""
    store = EMPTY.store
    for obj in objects:
        store = store.put(store_key_of(obj), obj)
    cache = init_watch_cache(store.revision, store.keys.values())
    servers = {name: evolve(each, cache=cache) for name, each in EMPTY.servers.items()}
    return changed(EMPTY, store=store, servers=FrozenMap(servers))


def event(verb: str, obj: Any, before: Any = None, by: str = GARBAGE_COLLECTORS[0]) -> ApiEvent:
    """What can be seen of a write."""
    request = Delete(obj.kind, key_of(obj))
    return ApiEvent(verb, obj.kind, key_of(obj), obj.metadata.uid, 9, by, obj, before, request, 0)


OWNER = config_map("owner")
CHILD = config_map("child", OWNER)
COLLECTED = event("deleted", CHILD, CHILD)


def test_collecting_an_object_with_a_live_owner_is_reported() -> None:
    def said(*objects: Any) -> list[str]:
        before = cluster_with(*objects)
        return list(gc_never_deletes_object_with_live_owner(before, TICK, before, (COLLECTED,)))

    (sentence,) = said(OWNER, CHILD)
    assert "though its owner ConfigMap default/owner" in sentence
    assert said(CHILD) == []
    waiting = config_map("owner", deletion_timestamp=5, finalizers=("foregroundDeletion",))
    assert said(waiting, CHILD) == []


def test_dependent_outliving_its_owner_is_reported() -> None:
    (sentence,) = gc_eventually_deletes_objects_of_deleted_owners(cluster_with(CHILD))
    assert (
        "ConfigMap default/child has not been garbage collected, although all its owners are gone"
        in sentence
    )
    assert not list(gc_eventually_deletes_objects_of_deleted_owners(cluster_with(OWNER, CHILD)))
    both = config_map("child", OWNER, config_map("other"))
    assert not list(gc_eventually_deletes_objects_of_deleted_owners(cluster_with(OWNER, both)))


def test_owner_released_before_blocking_dependents_is_reported() -> None:
    waiting = config_map("owner", deletion_timestamp=5, finalizers=("foregroundDeletion",))

    def said(*objects: Any) -> list[str]:
        found = {f"ConfigMap {key_of(obj)}": CachedObject(obj, 1) for obj in objects}
        view = View((ALL_KINDS_STREAM,), (InformerCache.of(FrozenMap(found)),))
        asked = Asked(GARBAGE_COLLECTORS[0], "owner", Update(OWNER, 1), True, view, None)
        return list(gc_foreground_waits_for_blocking_dependents(None, asked))

    (sentence,) = said(waiting, CHILD)
    assert "blocking dependents still exist: ConfigMap default/child" in sentence
    assert said(waiting) == []


def test_collecting_a_dependent_despite_orphan_policy_is_reported() -> None:
    orphaning = config_map("owner", deletion_timestamp=5, finalizers=("orphan",))
    plane = cluster_with(orphaning, CHILD)
    asked = event("updated", orphaning, OWNER, by="kubectl")
    assert orphaned_dependents(OrphanedDependents(), plane, asked, plane) == OrphanedDependents(), (
        "not heard of"
    )
    plane = start_process(
        crash_process(plane, ALL_KINDS_GARBAGE_COLLECTOR), ALL_KINDS_GARBAGE_COLLECTOR
    )
    left = orphaned_dependents(OrphanedDependents(), plane, asked, plane)
    (sentence,) = gc_orphan_policy_keeps_dependents(plane, TICK, plane, (COLLECTED,), left)
    assert "was deleted with propagationPolicy=Orphan" in sentence
    let_go = event("deleted", CHILD, config_map("child"))
    assert not list(gc_orphan_policy_keeps_dependents(plane, TICK, plane, (let_go,), left))


TERMINATING = Namespace(ObjectMeta("x", "", uid="uid of x", deletion_timestamp=5))
INSIDE = config_map("inside", namespace="x")


def test_stuck_namespace_deletion_is_reported() -> None:
    (sentence,) = namespace_deletion_completes(cluster_with(TERMINATING, INSIDE))
    assert (
        sentence
        == "namespace x is stuck in Terminating with 1 object, although no finalizer blocks it"
    )
    held = config_map("inside", namespace="x", finalizers=("example.com/held",))
    assert not list(namespace_deletion_completes(cluster_with(TERMINATING, held)))
    others = evolve(TERMINATING, spec=NamespaceSpec(("kubernetes", "example.com/cleaner")))
    assert not list(namespace_deletion_completes(cluster_with(others)))


def test_removing_a_non_empty_namespace_is_reported() -> None:
    gone = event("deleted", TERMINATING, TERMINATING)
    (sentence,) = namespace_removed_only_when_empty(EMPTY, TICK, cluster_with(INSIDE), (gone,))
    assert sentence == "namespace x was removed while it still contains ConfigMap x/inside"
    assert not list(namespace_removed_only_when_empty(EMPTY, TICK, cluster_with(OWNER), (gone,)))


def test_namespace_deletion_must_remove_pods_first() -> None:
    removed = event("deleted", INSIDE, by="namespace-controller")
    pod = Pod(ObjectMeta("web", "x", uid="uid of web", deletion_timestamp=30))
    (sentence,) = namespace_deletion_removes_pods_first(cluster_with(pod), TICK, EMPTY, (removed,))
    assert sentence.endswith(
        "while pod x/web is still terminating; pods must be removed before other resources"
    )
    assert not list(namespace_deletion_removes_pods_first(EMPTY, TICK, EMPTY, (removed,)))


def test_create_in_a_terminating_namespace_is_reported() -> None:
    made = event("created", INSIDE, by="kubectl")

    def said(namespace: Namespace) -> list[str]:
        plane = cluster_with(namespace)
        return list(namespace_terminating_rejects_creates(plane, TICK, plane, (made,)))

    (sentence,) = said(TERMINATING)
    assert "although namespace x is terminating" in sentence
    assert said(Namespace(ObjectMeta("x", ""))) == []


def test_matching_orphan_is_adopted_and_mismatched_pod_released() -> None:
    web = web_deployment(1)
    template = web.spec.template
    rs = ReplicaSet(
        ObjectMeta("web-1", uid="uid-rs"), ReplicaSetSpec(1, web.spec.selector, template)
    )
    owned = (owner_of(rs),)
    labels = template.labels
    right = Pod(ObjectMeta("a", labels=labels, owner_references=owned), template.spec)
    orphan = Pod(ObjectMeta("b", labels=labels), template.spec)
    stranger = Pod(ObjectMeta("c", owner_references=owned), template.spec)
    assert list(workload_eventually_adopts_matching_orphans(cluster_with(rs, right))) == []
    assert list(
        workload_eventually_adopts_matching_orphans(cluster_with(rs, orphan, stranger))
    ) == [
        "orphan Pod default/b matches the selector of ReplicaSet default/web-1, but has not been "
        "adopted",
        "Pod default/c no longer matches the selector of ReplicaSet default/web-1, but has not "
        "been released",
    ]


def test_unblocked_deletion_must_complete() -> None:
    gone = config_map("gone", finalizers=("orphan",), deletion_timestamp=1)
    held = config_map("held", finalizers=("orphan", "example.com/backup"), deletion_timestamp=1)
    plane = cluster_with(gone, held)
    streams = {"ConfigMap": FrozenMap({GARBAGE_COLLECTORS[0]: None})}
    plane = changed(plane, informers=plane.informers.update(streams))
    first, second = gc_eventually_removes_its_finalizers(plane)
    assert "the deletion of ConfigMap default/gone is stuck" in first
    assert "the deletion of ConfigMap default/held is stuck" in second


def test_a_volume_stays_with_its_claim() -> None:
    def disk(uid: str) -> PersistentVolume:
        rest = FrozenMap({"claimRef": FrozenMap({"uid": uid})})
        return PersistentVolume(ObjectMeta("disk", ""), PersistentVolumeSpec(rest=rest))

    for uid, count in (("one", 0), ("two", 1)):
        seen = event("updated", disk(uid), disk("one"), by=BINDER)
        found = list(pv_pvc_binding_is_one_to_one(EMPTY, TICK, EMPTY, (seen,)))
        assert len(found) == count


def test_the_garbage_collector_deletes_by_uid() -> None:
    view = ControllerDriver(REPLICA_SET_CONTROLLER).around.view
    for uid, is_right in ((UID, True), (None, False)):
        asked = Asked(GARBAGE_COLLECTOR, KEY, Delete("Pod", KEY, uid=uid), True, view, None)
        assert (not list(gc_deletes_with_uid_precondition(None, asked))) == is_right
