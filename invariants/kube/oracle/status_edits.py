"""The status fields that a user has written in place of the component that owns them.

The API server accepts almost any status. A controller then builds on the user's value, as on a
Job's counts, or replaces it with its own, as a kubelet does.
"""

from __future__ import annotations

from wavetank.invariants.ghosts import ghost, with_qualified_name
from wavetank.invariants.kube.oracle.state import is_status_write
from wavetank.invariants.topics import Only
from wavetank.model.api.object_codec import encode_object
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.observed import ApiEvent

StatusEdits = frozenset[tuple[str, str]]
"""Pairs of an object's UID and the JSON name of a field of its status."""


@with_qualified_name
@ghost(
    "kube",
    start=lambda plane: StatusEdits(),
    sees=(ApiEvent,),
    only=Only(writers=(KUBECTL,), where=is_status_write),
)
def edited_status_fields(
    edits: StatusEdits, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> StatusEdits:
    """The status fields that a user has changed."""
    old, new = (encode_object(each).get("status") or {} for each in (seen.before, seen.obj))
    return edits | {(seen.uid, name) for name in {*old, *new} if old.get(name) != new.get(name)}


def was_edited(edits: StatusEdits, uid: str, *names: str) -> bool:
    """Return whether a user has changed one of these status fields of the object."""
    return any((uid, name) in edits for name in names)
