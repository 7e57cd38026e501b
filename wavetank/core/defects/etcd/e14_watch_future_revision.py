"""E14: a watch from a future revision receives older events on a lagging member."""

from wavetank.core.defects.defect import Defect, Replacement


def watch_start_revision(after: int, revision: int) -> int:
    """Bug: start no later than the server's current revision, and send everything after it."""
    return min(after, revision)


DEFECT = Defect(
    id="E14",
    name="watch-future-revision",
    title="A watch that starts at a future revision on a lagging member receives events and "
    "progress notifications from before that revision.",
    source="etcd issue 20221",
    model="etcd",
    breaks=(
        "etcd_watch_events_are_ordered",
        "etcd_watch_progress_follows_its_events",
        "etcd_watch_skips_no_event",
    ),
    faults="a lagging member",
    breaks_of_kubernetes=("watch_cache_matches_etcd_history",),
    variant_of_full="slow watches",
    replaces=(
        Replacement("wavetank.model.etcd.watch", "watch_start_revision", watch_start_revision),
    ),
)
