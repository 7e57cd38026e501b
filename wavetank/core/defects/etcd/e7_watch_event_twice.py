"""E7: a watch that is catching up receives its last event twice."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.etcd.mvcc import Event, Store
from wavetank.model.etcd.watch import Watch, matches_watch


def unsent_events(watch: Watch, store: Store) -> tuple[Event, ...]:
    """Bug: duplicate the last event for a watch that lags enough to read from the backend."""
    events = tuple(each for each in store.events_after(watch.sent) if matches_watch(watch, each))
    return events + events[-1:] if watch.sent + 1 < store.revision else events


DEFECT = Defect(
    id="E7",
    name="watch-event-twice",
    title="A watch that is catching up reads a record from both the transaction buffer and the "
    "database, and delivers it twice.",
    source="adapted from etcd issue 17247",
    model="etcd",
    breaks=("etcd_watch_events_are_unique", "etcd_watch_delivers_revisions_atomically"),
    faults="a lagging watch",
    replaces=(Replacement("wavetank.model.etcd.watch", "unsent_events", unsent_events),),
)
