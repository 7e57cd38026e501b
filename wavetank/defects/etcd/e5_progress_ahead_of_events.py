"""E5: a progress notification overtakes events with lower revisions on its stream."""

from wavetank.defects.defect import Defect, Replacement
from wavetank.model.etcd.watch import Progress, Watch


def notify_progress(watch: Watch, applied_revision: int) -> Progress | None:
    """Bug: notify immediately, with the server's applied revision."""
    return Progress(applied_revision)


DEFECT = Defect(
    id="E5",
    name="progress-ahead-of-events",
    title="A requested progress notification is sent before the events that it covers.",
    source="etcd issue 15220",
    layer="etcd",
    breaks=("watch_bookmarkable", "watch_ordered"),
    breaks_of_kubernetes=("a_watch_cache_shows_a_state_that_was", "a_list_shows_one_state"),
    replaces=(Replacement("wavetank.model.etcd.watch", "notify_progress", notify_progress),),
)
