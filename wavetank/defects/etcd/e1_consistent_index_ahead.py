"""E1: the backend commits an entry's consistent index before the entry's writes."""

from wavetank.defects.defect import Defect, Replacement


def committed_index(applied: int, being_applied: int) -> int:
    """Bug: advance the index when an apply starts, so a commit can precede the apply's end."""
    return being_applied


DEFECT = Defect(
    id="E1",
    name="consistent-index-ahead",
    title="The consistent index is persisted before the entry's writes, so after a crash that "
    "entry is skipped.",
    source="etcd issue 13766, 3.5.0 to 3.5.2",
    layer="etcd",
    breaks=(
        "refines_the_atomic_store",
        "members_agree",
        "serializable_reads_see_a_past_state",
        "linearizable_reads_and_writes",
        "stores_converge",
        "watch_atomic",
        "watch_reliable",
    ),
    breaks_of_kubernetes=("nothing_vanishes_without_a_deletion",),
    faults="a crash between the two backend commits",
    variant_of_full="power cuts",
    replaces=(Replacement("wavetank.model.etcd.backend", "committed_index", committed_index),),
)
