"""E13: a watch that starts at the compacted revision misses the deletes of that revision."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.etcd.cluster import EtcdConfig
from wavetank.model.etcd.config import OperatorConfig
from wavetank.model.etcd.mvcc import Event, Store
from wavetank.model.etcd.watch import Watch, matches_watch


def unsent_events(watch: Watch, store: Store) -> tuple[Event, ...]:
    """Bug: return only the put events of the compacted revision itself."""
    return tuple(
        event
        for event in store.events_after(watch.sent)
        if matches_watch(watch, event)
        and (event.kind == "put" or event.revision != store.compact_revision)
    )


DEFECT = Defect(
    id="E13",
    name="watch-at-compact-revision",
    title="A watch that starts exactly at the compacted revision misses the delete events of that "
    "revision.",
    source="etcd issue 19179",
    model="etcd",
    config=EtcdConfig(keys=("a",), operator=OperatorConfig(("compaction",))),
    breaks=(
        "etcd_watch_skips_no_event",
        "etcd_watch_progress_follows_its_events",
        "etcd_watch_delivers_revisions_atomically",
    ),
    faults="a compaction while a watch lags",
    breaks_of_kubernetes=("watch_cache_matches_etcd_history",),
    variant_of_full="one member",
    replaces=(Replacement("wavetank.model.etcd.watch", "unsent_events", unsent_events),),
)
