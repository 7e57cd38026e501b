"""A server's database (etcd ``server/storage/backend``, ``mvcc/kvstore_compaction.go``).

Rules of this file: what a server applies is one batch until its backend commits; then the keys and
the index of the last entry in them, the *consistent index*, are on disk together. A compaction
holds for clients at once; its records are deleted behind it, batch by batch, and the file shrinks
only when it is defragmented. Sizes are bytes of records, without the pages around them.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.records import records
from wavetank.model.evolve import evolve
from wavetank.model.sorts import Index, Revision

COMPACTION_BATCH = 2
"""Records that one batch of a compaction deletes (``--compaction-batch-limit``)."""


@frozen
class DbFile:
    """What is in a database beside its store.

    ``finished``: the revision of the last compaction that has run to its end.
    ``garbage``: the sizes of the records that a later one has yet to delete.
    ``size``: the most that the file has held before records were deleted.
    """

    finished: Revision = 0
    garbage: tuple[int, ...] = ()
    size: int = 0


@frozen
class Backend:
    """What survives a crash of a server: its keys as last committed, and up to which log index.

    ``store``: the keys. ``consistent_index``: of the last log entry whose effect is among them.
    ``file``: how far compactions have come.
    """

    store: Store = Store()
    consistent_index: Index = Index(0)
    file: DbFile = DbFile()


def _stored(store: Store) -> list[bytes]:
    return records(store, store.revision, store.compact_revision)


def size_in_use(store: Store, file: DbFile) -> int:
    """Bytes of all records."""
    return sum(map(len, _stored(store))) + sum(file.garbage)


def db_size(store: Store, file: DbFile) -> int:
    """Bytes of the file: what is held against the quota."""
    return max(file.size, size_in_use(store, file))


def scheduled(file: DbFile, before: Store, after: Store) -> DbFile:
    """The file once a compaction has made one store of the other."""
    kept = _stored(after)
    dead = [len(each) for each in _stored(before) if each not in kept]
    return evolve(file, garbage=(*file.garbage, *dead))


def after_batch(store: Store, file: DbFile) -> DbFile:
    """The file after the next batch of a compaction; the last only notes that it has finished."""
    if not file.garbage:
        return evolve(file, finished=store.compact_revision)
    return evolve(file, garbage=file.garbage[COMPACTION_BATCH:], size=db_size(store, file))


def revision_at_start(backend: Backend) -> Revision:
    """The revision that a server goes on from: that of its newest record, for none is kept.

    Not less than that of a compaction, also of one that has not finished (etcd issue 17780).
    """
    store = backend.store
    return max(store.history[-1].revision if store.history else 1, store.compact_revision)


def committed_index(applied: Index, being_applied: Index) -> Index:
    """The consistent index that a commit of the backend writes beside the keys.

    ``applied`` is the last entry whose effect is among those keys; ``being_applied`` the one that
    the apply loop is about to work on. (etcd issue 13766: the index must not run ahead.)
    """
    return applied


def defragmented_index(applied: Index, on_disk: Index) -> Index:
    """The consistent index after a defragmentation, which commits the open batch first.

    Not that of the commit before, ``on_disk`` (etcd pull request 14685).
    """
    return applied
