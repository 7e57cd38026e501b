"""An informer's objects are found by owner and by node without a look at all of them."""

from __future__ import annotations

from random import Random

import pytest
from attrs import evolve
from hypothesis import given
from hypothesis import strategies as st

from wavetank.model.api.meta import ObjectMeta, OwnerReference, controller_of, key_of
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.api.policy import PodDisruptionBudget, PodDisruptionBudgetSpec
from wavetank.model.api.selectors import LabelSelector, Requirement, matches
from wavetank.model.client.index import CachedObject, InformerCache
from wavetank.model.client.view import View
from wavetank.model.digest import digest
from wavetank.model.frozen_map import FrozenMap

OWNERS = ("", "uid-a", "uid-b")
NODES = ("", "n1", "n2")
KEYS = tuple(f"{namespace}/web-{n}" for namespace in ("default", "other") for n in range(4))


def pod(key: str, owner: str = "", node: str = "", also: str = "") -> Pod:
    namespace, _, name = key.partition("/")
    owners = (OwnerReference("ReplicaSet", "web", owner),) if owner else ()
    if also:
        owners = (*owners, OwnerReference("ReplicaSet", "web", also, controller=False))
    return Pod(ObjectMeta(name, namespace, owner_references=owners), PodSpec((), node))


def view_of(cache: InformerCache) -> View:
    return View(("Pod",), (cache,))


changes = st.tuples(
    st.sampled_from(KEYS),
    st.booleans(),
    st.sampled_from(OWNERS),
    st.sampled_from(NODES),
    st.sampled_from(OWNERS),
)


@pytest.mark.slow
@given(st.lists(changes, max_size=30))
def test_index_lookup_matches_a_full_scan(
    steps: list[tuple[str, bool, str, str, str]],
):
    cache = InformerCache()
    for version, (key, there, owner, node, also) in enumerate(steps):
        cached = CachedObject(pod(key, owner, node, also), version)
        cache = cache.set(key, cached) if there else cache.discard(key)
    view = view_of(cache)
    everything = view.list(Pod)
    for uid in OWNERS[1:]:
        managed = [p for p in everything if (o := controller_of(p)) is not None and o.uid == uid]
        assert list(view.managed_by(Pod, uid)) == managed
        named = [p for p in everything if any(o.uid == uid for o in p.metadata.owner_references)]
        found = [each.obj for each in cache.owned_by(uid)]
        assert sorted(found, key=key_of) == sorted(named, key=key_of)
    for node in NODES:
        assert list(view.on_node(Pod, node)) == [p for p in everything if p.spec.node_name == node]
    for namespace in ("default", "other"):
        local = [p for p in everything if p.metadata.namespace == namespace]
        assert list(view.list(Pod, namespace)) == local
    again = InformerCache.of(cache.objects)
    assert (again.owners, again.nodes, again.others) == (cache.owners, cache.nodes, cache.others)
    assert again == cache


def test_cache_equality_ignores_insertion_order():
    order = list(KEYS)
    Random(1).shuffle(order)
    filled = InformerCache()
    for key in order:
        filled = filled.set(key, CachedObject(pod(key, "uid-a", "n1"), 7))
    other = InformerCache.of(
        FrozenMap({key: CachedObject(pod(key, "uid-a", "n1"), 7) for key in KEYS})
    )
    assert filled == other and hash(filled) == hash(other) and digest(filled) == digest(other)
    assert view_of(filled) == view_of(other)


def test_view_is_queried_by_class_or_custom_kind_name():
    there = pod("default/web-1", "uid-a")
    view = view_of(InformerCache().set("default/web-1", CachedObject(there, 7)))
    assert view.get(Pod, "default/web-1") is there
    assert view.get("Pod", "default/web-1") is there
    assert view.get(Pod, "default/web-2") is None
    moved = evolve(there, spec=evolve(there.spec, node_name="n1"))
    assert view.update(moved).resource_version == 7


labels = st.dictionaries(st.sampled_from("ab"), st.sampled_from("xy")).map(FrozenMap)
expressions = st.sampled_from([(), (Requirement("a", "Exists"),)])
selectors = st.none() | st.builds(LabelSelector, labels, expressions)


@pytest.mark.slow
@given(st.lists(st.tuples(st.sampled_from(KEYS), st.booleans(), selectors)), labels)
def test_pdbs_are_indexed_by_selector_labels(edits, of_pod):
    cache = InformerCache()
    for key, is_deleted, selector in edits:
        namespace, _, name = key.partition("/")
        budget = PodDisruptionBudget(ObjectMeta(name, namespace), PodDisruptionBudgetSpec(selector))
        cache = cache.discard(key) if is_deleted else cache.set(key, CachedObject(budget, 1))
    expected = [
        key_of(budget)
        for budget in cache.in_namespace("default")
        if matches(budget.spec.selector, of_pod)
    ]
    assert sorted(cache.selecting("default", of_pod)) == expected
    assert sorted(InformerCache.of(cache.objects).selecting("default", of_pod)) == expected
