"""Finds the writes of a run that a client saw succeed, and that etcd no longer has.

Only the small steps of a run show the responses, and a machine sees none of those. The run is
therefore repeated, but only once a store has changed in a way that its events do not explain. A
correct etcd does that only in a restore.

The stores that count are the leader's, and that of every member that has applied the whole log.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import define, field, frozen

from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.api.coordination import Lease
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import key_of
from wavetank.model.client.observed import Answered, OfElection
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.etcd.mvcc import Store
from wavetank.model.interface import Observation


@frozen
class AcknowledgedWrite:
    """A write of an object of this ``kind``. It made the ``version`` with this index of its key."""

    kind: str
    version: int
    description: str


@define
class _WriteHistory:
    """The first ``steps`` of a run with this ``config``, which lead to ``state``.

    - ``versions``: by storage key, each value that was written, or None for a deletion.
    - ``acknowledged``: by storage key, the last write whose success has reached its client.
    - ``unanswered``: by process, its other writes, each with the index of its version.
    """

    config: Any
    state: Any
    steps: int = 0
    versions: dict[str, list[Any]] = field(factory=dict)
    acknowledged: dict[str, AcknowledgedWrite] = field(factory=dict)
    unanswered: dict[str, list[tuple[ApiEvent, int]]] = field(factory=dict)

    def __attrs_post_init__(self) -> None:
        for key, stored in control_plane_of(self.state).store.keys.items():
            obj = stored.value
            self.versions[key] = [obj]
            description = f"{obj.kind} {key_of(obj)}, as it was at the start"
            self.acknowledged[key] = AcknowledgedWrite(obj.kind, 0, description)

    def catch_up(self, run: Run[Any]) -> None:
        for action in run.actions[self.steps :]:
            for _, transition in run.model.transitions(self.state, action, is_enabled=True):
                revision = control_plane_of(self.state).store.revision
                self.state = transition.state
                for event in control_plane_of(self.state).store.events_after(revision):
                    value = None if event.kind == "delete" else event.current.value
                    self.versions.setdefault(event.key, []).append(value)
                for each in transition.observed:
                    self._observe(each.seen if isinstance(each, OfElection) else each)
        self.steps = len(run.actions)

    def _observe(self, seen: Observation) -> None:
        if isinstance(seen, ApiEvent):
            version = len(self.versions[store_key(seen.kind, seen.key)]) - 1
            self.unanswered.setdefault(seen.by, []).append((seen, version))
        elif isinstance(seen, Answered) and seen.response.ok:
            writes = self.unanswered.get(seen.process, [])
            self.unanswered[seen.process] = []
            for event, version in writes:
                if _is_answer_to(seen, event):
                    self._acknowledge(event, version)
                else:
                    self.unanswered[seen.process].append((event, version))

    def _acknowledge(self, event: ApiEvent, version: int) -> None:
        key = store_key(event.kind, event.key)
        if key not in self.acknowledged or self.acknowledged[key].version < version:
            self.acknowledged[key] = AcknowledgedWrite(event.kind, version, event.sentence())

    def lost_in(self, store: Store) -> Iterator[AcknowledgedWrite]:
        """Yield the writes of which the store has neither the version nor a later one."""
        for key, write in self.acknowledged.items():
            stored = store.get(key)
            if (stored and stored.value) not in self.versions[key][write.version :]:
                yield write


class WriteLedger:
    """Follows one run. ``unchecked`` is a checker without invariants."""

    def __init__(self, unchecked: Checker[Any]) -> None:
        self._unchecked = unchecked
        self._store: Store | None = None
        self._history: _WriteHistory | None = None
        self._has_diverged = False

    def lost_writes(self, run: Run[Any]) -> tuple[str, list[AcknowledgedWrite]]:
        """Return who has lost acknowledged writes by now, and those writes, with Leases last."""
        plane = control_plane_of(run.state)
        stores = dict(_complete_stores(plane))
        # A response may still be on its way when its write is lost, so this is never reset.
        self._has_diverged |= any(each.keys != plane.store.keys for each in stores.values())
        self._has_diverged |= self._store is not None and not _continues(self._store, plane.store)
        has_unseen_steps = self._store is None and bool(run.actions)
        self._store = plane.store
        if self._has_diverged or has_unseen_steps:
            history = self._history_of(run)
            for owner, store in {"etcd": plane.store, **stores}.items():
                if lost := list(history.lost_in(store)):
                    return owner, sorted(lost, key=lambda each: each.kind == Lease.kind)
        return "", []

    def _history_of(self, run: Run[Any]) -> _WriteHistory:
        history = self._history
        if history is None or history.config is not run.config or history.steps > len(run.actions):
            start = Run(run.model, run.config, self._unchecked).state
            history = self._history = _WriteHistory(run.config, start)
        history.catch_up(run)
        return history


def _is_answer_to(answer: Answered, write: ApiEvent) -> bool:
    """Equal requests with ``generateName`` create different objects, so the UID must match too."""
    obj = answer.response.obj
    is_other_object = obj is not None and obj.kind == write.kind and obj.metadata.uid != write.uid
    return answer.request == write.request and not is_other_object


def _continues(before: Store, after: Store) -> bool:
    """Return whether the events of ``after`` explain all its differences from ``before``."""
    if after.keys is before.keys:
        return True
    keys = before.keys
    for event in after.events_after(before.revision):
        if event.kind == "delete":
            keys = keys.discard(event.key)
        else:
            keys = keys.set(event.key, event.current)
    return keys == after.keys


def _complete_stores(plane: ControlPlane) -> Iterator[tuple[str, Store]]:
    """Yield the store of each member of a replicated etcd that must have every committed write.

    Those have applied as much as any member ever has, or lead in the newest term and have applied
    an entry of that term.
    """
    if plane.etcd is None:
        return
    group = plane.etcd.group
    newest_term = max(each.disk.written.term for each in group.members.values())
    for member, server in plane.etcd.servers():
        node = group.running(member)
        is_settled_leader = (
            node.leader == member
            and server.applied >= node.commit
            and node.log.term_at(node.commit) == node.term >= newest_term
        )
        if is_settled_leader or server.applied >= plane.applied:
            yield f"etcd member {member}", server.store
