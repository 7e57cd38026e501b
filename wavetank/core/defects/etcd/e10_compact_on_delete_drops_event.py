"""E10: compaction at the revision of a delete drops the delete event."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.etcd.cluster import EtcdConfig
from wavetank.model.etcd.config import OperatorConfig
from wavetank.model.etcd.mvcc import Event


def survives_compaction(event: Event, compact_revision: int) -> bool:
    """Bug: drop a tombstone at the compaction revision, because its key is gone."""
    if event.revision == compact_revision:
        return event.kind == "put"
    return event.revision > compact_revision


DEFECT = Defect(
    id="E10",
    name="compact-on-delete-drops-event",
    title="Compacting at the revision of a delete removes its tombstone, so a lagging watch misses "
    "the delete event.",
    source="etcd issue 18089",
    model="etcd",
    config=EtcdConfig(keys=("a",), operator=OperatorConfig(("compaction",))),
    breaks=(
        "etcd_watch_skips_no_event",
        "etcd_watch_progress_follows_its_events",
        "etcd_watch_delivers_revisions_atomically",
    ),
    faults="a compaction while a watch lags",
    replaces=(Replacement("wavetank.model.etcd.mvcc", "survives_compaction", survives_compaction),),
)
