"""E8: a slow watch skips the events that did not fit into its stream."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.etcd.watch import EventBatch


def position_after_send(
    sent: tuple[EventBatch, ...], left: tuple[EventBatch, ...], revision: int
) -> int:
    """Bug: advance the position as if all events had been sent."""
    return revision


DEFECT = Defect(
    id="E8",
    name="watch-lost-on-starvation",
    title="A slow watch skips the events that did not fit into its full stream.",
    source="etcd issue 17529",
    model="etcd",
    breaks=("etcd_watch_skips_no_event", "etcd_watch_progress_follows_its_events"),
    faults="a slow client",
    breaks_of_kubernetes=("watch_cache_matches_etcd_history",),
    variant_of_full="slow watches",
    replaces=(
        Replacement("wavetank.model.etcd.watch", "position_after_send", position_after_send),
    ),
)
