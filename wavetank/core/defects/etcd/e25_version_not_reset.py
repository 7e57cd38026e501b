"""E25: a key that is deleted and recreated keeps its create_revision and version."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.etcd.mvcc import Event
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.frozen_list import FrozenList
from wavetank.model.frozen_map import FrozenMap


def previous_key_value(
    history: FrozenList[Event], keys: FrozenMap[str, KeyValue], key: str
) -> KeyValue | None:
    """Bug: return the key's last value, even if the key was deleted."""
    found: KeyValue | None = keys.get(key)
    if found is not None:
        return found
    return next((event.current for event in reversed(history) if event.key == key), None)


DEFECT = Defect(
    id="E25",
    name="version-not-reset",
    title="A key that is deleted and recreated keeps its old create_revision and version.",
    source="synthetic; etcd API reference, KeyValue",
    model="etcd",
    breaks=(
        "etcd_revision_increments_once_per_write_txn",
        "etcd_store_matches_atomic_specification",
        "linearizable_reads_and_writes",
    ),
    replaces=(Replacement("wavetank.model.etcd.mvcc", "previous_key_value", previous_key_value),),
)
