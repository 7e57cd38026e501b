"""E1: the backend commits an entry's consistent index before the entry's writes."""

from wavetank.core.defects.defect import Defect, Replacement


def consistent_index_on_commit(applied: int, being_applied: int) -> int:
    """Bug: advance the index when an apply starts, so a commit can precede the apply's end."""
    return being_applied


DEFECT = Defect(
    id="E1",
    name="consistent-index-ahead",
    title="The consistent index is persisted before the entry's writes, so after a crash that "
    "entry is skipped.",
    source="etcd issue 13766, 3.5.0 to 3.5.2",
    model="etcd",
    breaks=(
        "etcd_store_matches_atomic_specification",
        "etcd_stores_match_at_same_applied_index",
        "serializable_reads_return_consistent_snapshot",
        "linearizable_reads_and_writes",
        "etcd_stores_converge",
        "etcd_watch_delivers_revisions_atomically",
        "etcd_watch_skips_no_event",
    ),
    breaks_of_kubernetes=("stored_object_changes_only_by_write",),
    faults="a crash between the two backend commits",
    variant_of_full="power cuts",
    replaces=(
        Replacement(
            "wavetank.model.etcd.backend", "consistent_index_on_commit", consistent_index_on_commit
        ),
    ),
)
