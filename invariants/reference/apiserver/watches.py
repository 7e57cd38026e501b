"""Watches: events arrive in order, once each, and without gaps.

Source: Kubernetes API concepts (Efficient detection of changes). Delivered events are compared with
etcd's history, not with a watch cache. Compacted revisions cannot be checked.
"""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter

from wavetank.invariants.invariant import transition
from wavetank.invariants.reference.oracle.state import informers
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.cluster import ControlPlane, split_informer_name
from wavetank.model.cluster.process_actions import Receive
from wavetank.model.etcd.mvcc import Event

_revision = attrgetter("revision")


def _streams_of(event: Event) -> tuple[tuple[str, str], ...]:
    """Return the kind and the node of each stream that has this event; "" for all nodes."""
    obj = event.current.value
    return (obj.kind, ""), (obj.kind, obj.spec.node_name if obj.kind == "Pod" else key_of(obj))


@transition(
    "kube",
    source="Kubernetes API concepts: efficient detection of changes",
    when=informers,
    actions=(Receive,),
)
def watch_delivers_each_change_once_in_order(
    before: ControlPlane, action: Receive, after: ControlPlane
) -> Iterator[str]:
    """An open watch delivers every change to its resource, exactly once and in order."""
    process, stream = split_informer_name(action.informer)
    previous = before.informers[stream][process].position
    current = after.informers[stream][process].position
    if current <= previous:
        yield (
            f"the {stream} watch of {process} delivered "
            f"resourceVersion {current} after {previous}; "
            "resourceVersions must increase"
        )
    if previous < before.store.compact_revision or current == previous + 1:
        return
    # A stream is a kind, or KIND@NODE if it is restricted to one node.
    kind, _, node = stream.partition("@")
    wanted = _streams_of, (kind, node)  # a quiet stream may have missed hours of other writes
    for event in before.store.history.after(previous, _revision, current - 1, wanted):
        obj = event.current.value
        if obj.kind == kind and (kind, node) in _streams_of(event):
            verb = "deletion" if event.kind == "delete" else "change"
            yield (
                f"the watch of {process} went from resourceVersion "
                f"{previous} to {current} and skipped the "
                f"{verb} of {obj.kind} {key_of(obj)} at resourceVersion {event.revision}"
            )
