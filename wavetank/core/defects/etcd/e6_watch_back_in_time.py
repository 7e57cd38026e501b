"""E6: after a snapshot is restored, a watch resends events that it has already sent."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.etcd import VARIANTS
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.watch import Watch
from wavetank.model.evolve import evolve


def watch_after_snapshot(watch: Watch, store: Store) -> Watch:
    """Bug: rewind to the start of the history, as a synced watch's position is never advanced."""
    return evolve(watch, sent=min(watch.sent, store.compact_revision))


DEFECT = Defect(
    id="E6",
    name="watch-back-in-time",
    title="A member that restores a snapshot after a partition resends events that its watches "
    "have already delivered.",
    source="etcd issue 15271",
    model="etcd",
    config=VARIANTS["snapshots"],
    breaks=("etcd_watch_events_are_ordered", "etcd_watch_events_are_unique"),
    faults="a partitioned member",
    breaks_of_kubernetes=("watch_cache_matches_etcd_history",),
    variant_of_full="snapshots",
    replaces=(
        Replacement("wavetank.model.etcd.server", "watch_after_snapshot", watch_after_snapshot),
    ),
)
