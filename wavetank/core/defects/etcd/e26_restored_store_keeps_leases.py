"""E26: after a snapshot is restored, keys are not reattached to their leases."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.etcd import VARIANTS
from wavetank.model.etcd.config import ServerConfig
from wavetank.model.etcd.leases import Leases
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap


def reattach_all_keys(leases: Leases, keys: FrozenMap[str, KeyValue]) -> Leases:
    """Bug: return the leases as stored in the database, where they do not list their keys."""
    return FrozenMap({number: evolve(lease, keys=()) for number, lease in leases.items()})


DEFECT = Defect(
    id="E26",
    name="restored-store-keeps-leases",
    title="A server that restores a snapshot does not reattach keys to their leases, so revoking a "
    "lease does not delete its keys there.",
    source="synthetic; etcd server/storage/mvcc/kvstore.go, restore",
    model="etcd",
    config=evolve(
        VARIANTS["snapshots"],
        servers=ServerConfig(counts_leases=True, works_behind=True),
        lease_ttl=9,
    ),
    breaks=(
        "etcd_store_matches_atomic_specification",
        "etcd_stores_match_at_same_applied_index",
        "linearizable_reads_and_writes",
    ),
    faults="a partitioned member",
    replaces=(Replacement("wavetank.model.etcd.leases", "reattach_all_keys", reattach_all_keys),),
)
