"""E23: the writes of one transaction get different main revisions."""

from wavetank.core.defects.defect import Defect, Replacement


def main_revision_of_write(main: int, position: int) -> int:
    """Bug: give each write its own revision."""
    return main + position


DEFECT = Defect(
    id="E23",
    name="txn-partial",
    title="The writes of one transaction get separate revisions instead of a single one.",
    source="synthetic; etcd KV API guarantees, atomicity",
    model="etcd",
    breaks=(
        "etcd_revision_increments_once_per_write_txn",
        "etcd_store_matches_atomic_specification",
        "linearizable_reads_and_writes",
        "etcd_watch_delivers_revisions_atomically",
    ),
    replaces=(
        Replacement("wavetank.model.etcd.mvcc", "main_revision_of_write", main_revision_of_write),
    ),
)
