"""A store as the records of etcd's database, and their hash (``mvcc/hash.go``, ``kv.proto``).

Rules of this file: byte for byte as in a real server, so that HashKV is the very number that etcd
tells. A value that is no text stands for its digest.
"""

from __future__ import annotations

from wavetank.model.digest import digest
from wavetank.model.etcd.errors import COMPACTED, FUTURE_REVISION
from wavetank.model.etcd.maintenance_requests import HashKVReply
from wavetank.model.etcd.mvcc import NEVER, Store, numbered
from wavetank.model.etcd.requests import KeyValue, Range, Refused, prefixed
from wavetank.model.sorts import Revision


def _varint(number: int) -> bytes:
    number &= (1 << 64) - 1
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + _varint(number >> 7)


def encoded(*fields: int | bytes) -> bytes:
    """A message of protocol buffers with these fields, numbered from 1."""
    return b"".join(
        bytes([number << 3]) + _varint(each)
        if isinstance(each, int)
        else bytes([number << 3 | 2]) + _varint(len(each)) + each
        for number, each in enumerate(fields, 1)
        if each
    )


def encoded_key(kv: KeyValue) -> bytes:
    """The message ``mvccpb.KeyValue``."""
    value = kv.value if isinstance(kv.value, str) else digest(kv.value)
    numbers = (kv.create_revision, kv.mod_revision, kv.version)
    return encoded(kv.key.encode(), *numbers, value.encode(), kv.lease)


def _place(revision: Revision, sub: int) -> bytes:
    return revision.to_bytes(8) + b"_" + sub.to_bytes(8)


def records(store: Store, upto: Revision, alive_at: Revision) -> list[bytes]:
    """The records in the order of the database, each its place followed by its content.

    Every change after the last compaction up to ``upto``; of what is older, the versions that are
    the newest of their keys at ``alive_at``.
    """
    found, compacted, subs = [], store.compact_revision, dict(store.sub_revisions)
    for sub, event in numbered(store.history):
        if event.revision <= compacted:
            subs[event.key] = sub
        elif event.revision <= upto:
            tombstone = b"t" + encoded(event.key.encode())
            content = encoded_key(event.current) if event.kind == "put" else tombstone
            found.append(_place(event.revision, sub) + content)
    older = (kv for kv in _alive(store, alive_at) if kv.mod_revision <= compacted)
    found += [_place(kv.mod_revision, subs.get(kv.key, 0)) + encoded_key(kv) for kv in older]
    return sorted(found)


def _alive(store: Store, revision: Revision) -> tuple[KeyValue, ...]:
    return store.find(Range(*prefixed(""), revision=revision))


def hash_kv(store: Store, revision: Revision) -> HashKVReply | Refused:
    """The answer to HashKV up to a revision; 0 for up to now."""
    if revision > store.revision:
        return Refused(store.revision, FUTURE_REVISION)
    if revision > 0 and is_too_old_to_hash(revision, store.compact_revision):
        return Refused(store.revision, COMPACTED)
    upto = revision or store.revision
    alive_at = upto if _alive(store, upto) else store.compact_revision  # etcd leaves none out then
    hashed = b"".join(records(store, upto, alive_at)) if upto > 0 else b""
    return HashKVReply(store.revision, _crc32c(b"key" + hashed), store.compact_revision or NEVER)


def is_too_old_to_hash(revision: Revision, compact_revision: Revision) -> bool:
    """Whether there is no hash up to this revision any more."""
    return revision < compact_revision


def _crc32c(data: bytes) -> int:
    """The checksum of Castagnoli (RFC 3720, appendix B.4)."""
    rest = 0xFFFFFFFF
    for byte in data:
        rest ^= byte
        for _ in range(8):
            rest = rest >> 1 ^ 0x82F63B78 * (rest & 1)
    return rest ^ 0xFFFFFFFF
