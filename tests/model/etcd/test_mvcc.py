"""The store, as etcd's documentation and the API's answers describe it."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.requests import Compare, Put, Range, RangeReply, Txn

PUT, DELETE = "put", "delete"
OPERATIONS = st.lists(
    st.tuples(st.sampled_from([PUT, DELETE]), st.sampled_from("abc"), st.integers(0, 9))
)


def store_after(*steps: tuple[str, str, int]) -> Store:
    store = Store()
    for kind, key, value in steps:
        store = store.put(key, value) if kind == PUT else store.delete(key)
    return store


def test_a_new_store_is_at_revision_1_and_each_write_adds_one() -> None:
    assert Store().revision == 1
    assert Store().put("a", 1).put("b", 1).revision == 3


def test_a_put_keeps_the_create_revision_and_counts_versions() -> None:
    kv = Store().put("a", 1).put("b", 1).put("a", 2).get("a")
    assert (kv.create_revision, kv.mod_revision, kv.version, kv.value) == (2, 4, 2, 2)


def test_recreated_key_resets_create_revision_and_version() -> None:
    kv = Store().put("a", 1).put("a", 2).delete("a").put("a", 3).get("a")
    assert (kv.create_revision, kv.mod_revision, kv.version) == (5, 5, 1)


def test_deleting_a_missing_key_changes_nothing() -> None:
    store = Store().put("a", 1)
    assert store.delete("b") is store


def test_a_transaction_is_one_revision_and_all_or_nothing() -> None:
    txn = Txn(
        (Compare("a", "mod_revision", 0),),
        (Put("a", 1), Put("b", 2)),
        (Range("a"),),
    )
    store, result = Store().txn(txn)
    assert (result.succeeded, result.revision) == (True, 2)
    assert {kv.mod_revision for kv in store.range("")} == {2}
    same, refused = store.txn(txn)
    assert same is store
    assert (refused.succeeded, refused.revision) == (False, 2)
    found = refused.replies[0]
    assert isinstance(found, RangeReply)
    assert found.kvs[0].value == 1


def test_value_compare_on_a_missing_key_is_always_false() -> None:
    assert not Store().holds(Compare("a", "value", 1))
    assert not Store().holds(Compare("a", "value", 1, "!="))
    assert Store().put("a", 1).holds(Compare("a", "value", 1))
    assert not Store().put("a", 1).holds(Compare("a", "value", 2))


@pytest.mark.slow
@given(OPERATIONS)
def test_history_is_consistent_with_current_keys(steps) -> None:
    store = store_after(*steps)
    replayed: dict[str, object] = {}
    for event in store.events_after(1):
        if event.kind == PUT:
            replayed[event.key] = event.current
        else:
            del replayed[event.key]
    assert replayed == dict(store.keys.items())
    revisions = [event.revision for event in store.events_after(1)]
    assert revisions == list(range(2, store.revision + 1))


@pytest.mark.slow
@given(OPERATIONS, st.integers(1, 20))
def test_events_after_a_revision_are_those_above_it(steps, revision) -> None:
    store = store_after(*steps)
    expected = [event for event in store.history if event.revision > revision]
    assert list(store.events_after(revision)) == expected
    assert store.compact(revision).events_after(revision) == tuple(expected)
