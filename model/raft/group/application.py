"""Interface of the state machine that a Raft group replicates.

An :class:`Application` is a stateless value with pure functions. Its data lives in the member:
``state`` in memory, and ``saved`` on disk next to the Raft log. The ``raft`` model uses the
simplest application, a list of the applied values. The ``etcd`` model uses the etcd server
(``model/etcd/server.py``).
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any, Protocol

from wavetank.model.interface import Observation
from wavetank.model.raft.log import Entry, Snapshot
from wavetank.model.raft.node import ReadState
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen

ApplicationResult = tuple[Any, tuple[Observation, ...]]
"""The application's new state and the observations it emitted."""


class Application(Protocol):
    """The state machine that consumes a node's output. All methods are total functions."""

    def boot(self, member: MemberId, saved: Hashable) -> Any:
        """Return the state of a newly started application, loaded from its saved data."""
        ...

    def apply(self, state: Any, entries: tuple[Entry, ...]) -> ApplicationResult:
        """Apply committed entries in order. Some may already have been applied before a crash."""
        ...

    def confirm(self, state: Any, reads: tuple[ReadState, ...]) -> ApplicationResult:
        """Accept confirmed linearizable reads, to be served once their index is applied."""
        ...

    def snapshot(self, state: Any) -> Hashable:
        """Return snapshot data that covers all applied entries."""
        ...

    def restore(self, state: Any, snapshot: Snapshot) -> Any:
        """Return the state restored from ``snapshot``, unless ``state`` is already newer."""
        ...


@frozen
class ValueListApplication:
    """An application that lists the applied values, skipping empty entries and config changes."""

    def boot(self, member: MemberId, saved: Hashable) -> tuple[Hashable, ...]:
        """Return the empty list."""
        return ()

    def apply(self, state: tuple[Hashable, ...], entries: tuple[Entry, ...]) -> ApplicationResult:
        """Append the entries' values to the list."""
        return state + tuple(entry.data for entry in entries if entry.data), ()

    def confirm(self, state: Any, reads: tuple[ReadState, ...]) -> ApplicationResult:
        """Do nothing: the requester is notified by the ``ReadConfirmed`` observation."""
        return state, ()

    def snapshot(self, state: tuple[Hashable, ...]) -> Hashable:
        """Return the list itself."""
        return state

    def restore(self, state: tuple[Hashable, ...], snapshot: Snapshot) -> tuple[Hashable, ...]:
        """Return the list in the snapshot; a group's initial snapshot gives the empty list."""
        return snapshot.data if isinstance(snapshot.data, tuple) else ()


VALUE_LIST_APPLICATION = ValueListApplication()
