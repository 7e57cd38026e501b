"""E4: defragmentation commits the pending batch without the consistent index."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.etcd import VARIANTS
from wavetank.model.semantic_types import Index


def consistent_index_on_defrag(applied: Index, on_disk: Index) -> Index:
    """Bug: skip the hook that writes the consistent index."""
    return on_disk


DEFECT = Defect(
    id="E4",
    name="defragment-without-index",
    title="Defragmentation commits keys without the consistent index, so after a crash those "
    "entries are applied twice.",
    source="etcd pull request 14685",
    model="etcd",
    config=VARIANTS["maintenance"],
    breaks=("etcd_store_matches_atomic_specification", "etcd_stores_match_at_same_applied_index"),
    faults="a crash after a defragmentation",
    replaces=(
        Replacement(
            "wavetank.model.etcd.backend", "consistent_index_on_defrag", consistent_index_on_defrag
        ),
    ),
)
