"""E3: after restoring a snapshot, a server keeps its old cached permissions."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.etcd import VARIANTS
from wavetank.model.etcd.mvcc import Store
from wavetank.model.evolve import evolve


def store_after_snapshot(own: Store, received: Store) -> Store:
    """Bug: reload everything from the snapshot except the auth state."""
    return evolve(received, auth=own.auth)


DEFECT = Defect(
    id="E3",
    name="auth-cache-after-snapshot",
    title="A server that restores a snapshot keeps its old cached permissions, and applies "
    "requests that the other servers reject.",
    source="etcd issue 14571",
    model="etcd",
    config=VARIANTS["auth"],
    breaks=(
        "etcd_members_agree_on_request_outcome",
        "etcd_stores_match_at_same_applied_index",
        "etcd_store_matches_atomic_specification",
        "etcd_stores_converge",
        "linearizable_reads_and_writes",
    ),
    faults="a member that is partitioned while permissions change",
    replaces=(
        Replacement("wavetank.model.etcd.server", "store_after_snapshot", store_after_snapshot),
    ),
)
