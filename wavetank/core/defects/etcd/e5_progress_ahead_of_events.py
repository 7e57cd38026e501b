"""E5: a progress notification overtakes events with lower revisions on its stream."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.etcd.watch import ProgressNotification, Watch


def notify_progress(watch: Watch, applied_revision: int) -> ProgressNotification | None:
    """Bug: notify immediately, with the server's applied revision."""
    return ProgressNotification(applied_revision)


DEFECT = Defect(
    id="E5",
    name="progress-ahead-of-events",
    title="A requested progress notification is sent before the events that it covers.",
    source="etcd issue 15220",
    model="etcd",
    breaks=("etcd_watch_progress_follows_its_events", "etcd_watch_events_are_ordered"),
    breaks_of_kubernetes=("watch_cache_matches_etcd_history", "list_returns_consistent_snapshot"),
    replaces=(Replacement("wavetank.model.etcd.watch", "notify_progress", notify_progress),),
)
