"""E15: a deposed leader keeps expiring leases."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.etcd import VARIANTS
from wavetank.model.raft.node import Node, Role


def is_primary(node: Node, was_primary: bool) -> bool:
    """Bug: stay primary after losing leadership, as if the loop that demotes the lessor hung."""
    if node.role is Role.LEADER:
        return node.log.term_at(node.applied) == node.term
    return was_primary


DEFECT = Defect(
    id="E15",
    name="lease-revoked-by-stale-leader",
    title=(
        "A deposed leader keeps expiring leases, and revokes one that the new leader has renewed."
    ),
    source="etcd issue 15247",
    model="etcd",
    config=VARIANTS["leases"],
    breaks=("etcd_lease_never_expires_early",),
    faults="a leader change",
    replaces=(Replacement("wavetank.model.etcd.lessor", "is_primary", is_primary),),
)
