"""A run that is over, as the detectors see it. This is their only reader of etcd's history."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Any

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.grouping import group_by


class RunHistory:
    """What happened between the states ``start`` and ``end``.

    - ``initial``: the objects that the test began with, unless an earlier run has checked them.
    """

    def __init__(self, start: ControlPlane, end: ControlPlane, initial: Sequence[Any] = ()) -> None:
        self.start = start
        self.end = end
        self.initial = initial
        self._writes = group_by(_read_writes(start, end), lambda write: write[1].kind)

    def writes(self, kind: str) -> Sequence[tuple[Any, Any]]:
        """Return each written object of a kind, before and after. A creation has None before."""
        return self._writes.get(kind, ())

    def updates(self, kind: str) -> Iterator[tuple[Any, Any]]:
        """Return the writes of a kind, without the creations."""
        return ((old, new) for old, new in self.writes(kind) if old is not None)

    def objects(self) -> Iterator[Any]:
        """Return the ``initial`` objects, and each written version of any object."""
        return chain(self.initial, (new for each in self._writes.values() for _, new in each))


def _read_writes(start: ControlPlane, end: ControlPlane) -> Iterator[tuple[Any, Any]]:
    """A removal has the object's last version twice. Of compacted writes, only the sum is known."""
    revision = start.store.revision
    if end.store.compact_revision > revision:
        for key, new in end.store.keys.items():
            if (old := start.store.keys.get(key)) != new:
                yield old and old.value, new.value
    for event in end.store.events_after(revision):
        yield event.previous and event.previous.value, event.current.value
