"""E29: a second snapshot arrives before the first is opened, and the first one is deleted."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.etcd import VARIANTS
from wavetank.model.evolve import evolve
from wavetank.model.raft.log import Snapshot


def retained_snapshots(received: tuple[Snapshot, ...]) -> tuple[Snapshot, ...]:
    """Bug: treat snapshot files older than the newest as orphans, and delete them."""
    return tuple(evolve(each, data=None) for each in received)


DEFECT = Defect(
    id="E29",
    name="two-snapshots-at-once",
    title="A second snapshot makes a member delete the first snapshot's file before its apply loop "
    "has opened it.",
    source="etcd issues 18055 and 20657",
    model="etcd",
    config=VARIANTS["snapshots"],
    breaks=("etcd_server_never_panics",),
    faults="a slow member that is partitioned twice",
    replaces=(Replacement("wavetank.model.etcd.server", "retained_snapshots", retained_snapshots),),
)
