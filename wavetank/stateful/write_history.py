"""The writes of a run that is over, each with the objects that were stored at its time."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

from wavetank.model.api.meta import condition
from wavetank.model.cluster.cluster import ControlPlane


class Write(NamedTuple):
    """A change of one object. A creation has no ``old``; a removal has its last version twice."""

    old: Any
    new: Any
    is_removal: bool


class WriteHistory:
    """The uncompacted writes between two states, which can be iterated once.

    A write has no timestamp. ``now`` is the latest time that a written object has stated so far,
    so it can be too early.
    """

    def __init__(self, start: ControlPlane, end: ControlPlane) -> None:
        self.end = end
        self.now = start.clock
        self._objects: dict[str, dict[str, Any]] = {}
        self._writes = [
            Write(each.previous and each.previous.value, each.current.value, each.kind == "delete")
            for each in end.store.events_after(start.store.revision)
        ]
        # Going back from the last state is right even if earlier writes are compacted.
        for old, new, _ in reversed(self._writes):
            self._store(old or new, exists=old is not None)

    def __iter__(self) -> Iterator[Write]:
        for write in self._writes:
            if (time := _stated_time(write.new)) <= self.end.clock:  # a user can state any time
                self.now = max(self.now, time)
            yield write
            self._store(write.new, exists=not write.is_removal)

    def objects(self, kind: str) -> dict[str, Any]:
        """Return the objects just before the current write, by UID."""
        if kind not in self._objects:
            self._objects[kind] = {e.metadata.uid: e for e in self.end.stored_objects(kind)}
        return self._objects[kind]

    def _store(self, obj: Any, *, exists: bool) -> None:
        if exists:
            self.objects(obj.kind)[obj.metadata.uid] = obj
        else:
            self.objects(obj.kind).pop(obj.metadata.uid, None)


def _stated_time(obj: Any) -> int:
    if obj.kind == "Lease":
        return int(obj.spec.renew_time)
    scheduled = condition(obj.status.conditions, "PodScheduled") if obj.kind == "Pod" else None
    if scheduled is not None:
        return scheduled.last_transition_time or 0
    return obj.metadata.creation_timestamp or 0
