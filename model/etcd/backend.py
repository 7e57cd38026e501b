"""A server's backend database (etcd ``server/storage/backend``, ``mvcc/kvstore_compaction.go``).

Applied entries accumulate in one batch until the backend commits. A commit atomically persists the
keys and the *consistent index*, the index of the last entry they include. A compaction takes effect
for clients immediately; its records are deleted in the background, batch by batch, and the file
shrinks only on defragmentation. Sizes are bytes of records, excluding page overhead.
"""

from __future__ import annotations

from wavetank.model.etcd.alarms import value_size
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.records import backend_records, event_record_size, key_record_size
from wavetank.model.etcd.requests import KeyValue, Range, prefix_range
from wavetank.model.evolve import evolve
from wavetank.model.identity_cache import memoize_recent_calls
from wavetank.model.semantic_types import Index, Revision
from wavetank.model.values import frozen

COMPACTION_BATCH_LIMIT = 2
"""Number of records deleted per compaction batch (``--compaction-batch-limit``)."""


@frozen
class DbFile:
    """State of the database file, apart from the store's contents.

    - ``finished``: the revision of the last completed compaction.
    - ``garbage``: the sizes of the records that a later compaction has yet to delete.
    - ``size``: the file's largest size before records were deleted.
    """

    finished: Revision = 0
    garbage: tuple[int, ...] = ()
    size: int = 0


@frozen
class Backend:
    """The committed state of a server, which survives a crash.

    - ``store``: the keys as of the last commit.
    - ``consistent_index``: the index of the last log entry reflected in ``store``.
    - ``file``: the progress of compaction.
    """

    store: Store = Store()
    consistent_index: Index = Index(0)
    file: DbFile = DbFile()


def _stored_records(store: Store) -> list[bytes]:
    return backend_records(store, store.revision, store.compact_revision)


@memoize_recent_calls(8)
def _keys_at_compaction(store: Store) -> tuple[KeyValue, ...]:
    return store.find(Range(*prefix_range(""), revision=store.compact_revision or 1))


@memoize_recent_calls(8)
def _record_bytes(store: Store) -> int:
    """Return the size of the stored records, without building them."""
    compacted = store.compact_revision
    older = (kv for kv in _keys_at_compaction(store) if kv.mod_revision <= compacted)
    events = store.events_after(compacted, store.revision)
    return sum(map(key_record_size, older)) + sum(map(event_record_size, events))


@memoize_recent_calls(8)
def _object_bytes(store: Store) -> int:
    """Return the size of the stored API objects, of which a record has only the digest."""
    written = [each for each in store.events_after(store.compact_revision) if each.kind == "put"]
    older = _keys_at_compaction(store)
    return sum(map(_object_size, (*older, *(each.current for each in written))))


@memoize_recent_calls(16_384)
def _object_size(kv: KeyValue) -> int:
    return 0 if isinstance(kv.value, str) else value_size(kv.value)


def size_in_use(store: Store, file: DbFile) -> int:
    """Return the total size of all records in bytes."""
    return _record_bytes(store) + _object_bytes(store) + sum(file.garbage)


def db_size(store: Store, file: DbFile) -> int:
    """Return the size of the file in bytes, which is compared with the quota."""
    return max(file.size, size_in_use(store, file))


def schedule_compaction(file: DbFile, before: Store, after: Store) -> DbFile:
    """Schedule the deletion of the records that compacting ``before`` into ``after`` dropped."""
    kept = set(_stored_records(after))
    dropped_sizes = [len(each) for each in _stored_records(before) if each not in kept]
    return evolve(file, garbage=(*file.garbage, *dropped_sizes))


def run_compaction_batch(store: Store, file: DbFile) -> DbFile:
    """Run the next compaction batch. The last batch only marks the compaction as finished."""
    if not file.garbage:
        return evolve(file, finished=store.compact_revision)
    size = max(file.size, _record_bytes(store) + sum(file.garbage))
    return evolve(file, garbage=file.garbage[COMPACTION_BATCH_LIMIT:], size=size)


def revision_at_start(backend: Backend) -> Revision:
    """Return a starting server's revision. It is not stored, so the newest record's is used.

    The result is at least the compaction revision, even if that compaction has not finished (etcd
    issue 17780).
    """
    store = backend.store
    return max(store.history[-1].revision if store.history else 1, store.compact_revision)


def consistent_index_on_commit(applied: Index, being_applied: Index) -> Index:
    """Return the consistent index that a backend commit writes together with the keys.

    ``applied`` is the last entry reflected in those keys; ``being_applied`` is the entry that the
    apply loop is about to process. The index must not run ahead of the keys (etcd issue 13766).
    """
    return applied


def consistent_index_on_defrag(applied: Index, on_disk: Index) -> Index:
    """Return the consistent index after a defragmentation, which commits the open batch first.

    It must not be ``on_disk``, the index of the previous commit (etcd pull request 14685).
    """
    return applied
