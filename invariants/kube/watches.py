"""What must hold of watches and informers, event by event.

Sources: the API's promises on watches, and ``kubernetes_invariants`` names in brackets. Rules of
this file: what an informer is told is held against etcd's history, of which API servers and their
watch caches are only a way. What was compacted away nobody can hold against anything.
"""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter

from wavetank.invariants.invariant import transition
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.cluster import ControlPlane, process_and_stream
from wavetank.model.cluster.work import Receive, Relist
from wavetank.model.world import Action

_informers = attrgetter("informers")


@transition(
    "kube",
    source="Kubernetes API concepts: efficient detection of changes [WATCH-1, WATCH-2]",
    when=_informers,
)
def a_watch_leaves_nothing_out(
    before: ControlPlane, action: Action, after: ControlPlane
) -> Iterator[str]:
    """A watch tells every change of its kind, each once and in order, or it is closed."""
    if not isinstance(action, Receive):
        return
    process, stream = process_and_stream(action.informer)
    was = before.informers[stream][process].position
    now = after.informers[stream][process].position
    if now <= was:
        yield f"{process} is at {was} of {stream}, and is told of {now}"
    if was < before.store.compact_revision:
        return
    for event in before.store.events_after(was, now - 1):
        obj = event.current.value
        kind, _, node = stream.partition("@")
        if obj.kind == kind and node in ("", obj.spec.node_name if kind == "Pod" else key_of(obj)):
            verb = "deletion" if event.kind == "delete" else "change"
            yield (
                f"{process} is told of {now} after {was}, and never of the {verb} of {obj.kind} "
                f"{key_of(obj)} at {event.revision}"
            )


@transition(
    "kube",
    source="client-go reflector: a list is not older than the last one [INF-1]",
    when=_informers,
)
def an_informer_never_goes_back(
    before: ControlPlane, action: Action, after: ControlPlane
) -> Iterator[str]:
    """As long as a process runs, a new list is not older than what it has seen."""
    if isinstance(action, Relist):
        process, stream = process_and_stream(action.informer)
        was = before.informers[stream][process].position
        now = after.informers[stream][process].position
        if now < was:
            yield f"{process} has seen {stream} at {was}, and now lists it as of {now}"
