"""E24: a range delete removes each key at a separate revision."""

from wavetank.core.defects.defect import Defect, Replacement


def main_revision_of_delete(main: int, position: int) -> int:
    """Bug: give each deleted key its own revision."""
    return main + position


DEFECT = Defect(
    id="E24",
    name="delete-range-per-key-revision",
    title="A range delete uses one revision per key instead of one for the whole range.",
    source="synthetic; etcd KV API guarantees, revisions",
    model="etcd",
    breaks=(
        "etcd_revision_increments_once_per_write_txn",
        "etcd_store_matches_atomic_specification",
        "linearizable_reads_and_writes",
        "etcd_watch_delivers_revisions_atomically",
    ),
    replaces=(
        Replacement("wavetank.model.etcd.mvcc", "main_revision_of_delete", main_revision_of_delete),
    ),
)
