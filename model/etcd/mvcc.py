"""The multi-version key-value store (etcd ``server/storage/mvcc``, "KV API guarantees").

It is the *atomic store*: the specification that the replicated servers are held against, and what
the ``kube`` layer keeps its objects in. Rules of this file: a store is a value. One main revision
a write transaction, none for reads and for transactions that write nothing. Each decision that a
real store got wrong once is a small function of its own.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from itertools import groupby
from operator import attrgetter
from typing import Any

from attrs import frozen

from wavetank.model.etcd.alarms import after_alarm, alarm_reply
from wavetank.model.etcd.auth import Auth
from wavetank.model.etcd.auth_requests import AuthRequest
from wavetank.model.etcd.errors import (
    COMPACTED,
    FUTURE_REVISION,
    KEY_NOT_FOUND,
    LEASE_NOT_FOUND,
)
from wavetank.model.etcd.lease_requests import LeaseRequest
from wavetank.model.etcd.leases import Lease, answer_about_leases, reattached
from wavetank.model.etcd.maintenance_requests import Alarm, Alarms
from wavetank.model.etcd.member_requests import MemberChange, MembersReply
from wavetank.model.etcd.membership import Membership
from wavetank.model.etcd.ranges import answer, as_they_were, within
from wavetank.model.etcd.requests import (
    Compact,
    CompactReply,
    Compare,
    DeleteRange,
    DeleteRangeReply,
    KeyValue,
    Operation,
    Put,
    PutReply,
    Range,
    RangeReply,
    Refused,
    Reply,
    Request,
    Txn,
    TxnReply,
    prefixed,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_list import FrozenList
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import LeaseId, Revision


@frozen(cache_hash=True)
class Event:
    """A change: ``kind`` is ``put`` or ``delete``; ``previous`` is the key before it, if any.

    For a delete, ``current`` is the key as it was, and ``revision`` that of the delete.
    """

    kind: str
    revision: Revision
    current: KeyValue
    previous: KeyValue | None

    @property
    def key(self) -> str:
        """The key that changed."""
        return self.current.key


_revision = attrgetter("revision")


NEVER = -1
"""What etcd holds for the revision of a compaction that has not been (``compactMainRev``)."""


@frozen(slots=False)
class Store:
    """The keys as they are now, and every change that was not compacted away.

    ``revision``: that of the last write, 1 for a store that was never written.
    ``keys``: what is there now.
    ``history``: the events from ``compact_revision`` on, oldest first.
    ``compact_revision``: that of the last compaction, 0 for none.
    ``leases``: those that are granted and not over, by id.
    ``auth``: users and roles. ``alarms``: those that are raised. ``membership``: of the cluster.
    ``sub_revisions``: by key, where in its transaction the last write before the history stood,
    if not first; only its hash tells.
    """

    revision: Revision = 1
    keys: FrozenMap[str, KeyValue] = FrozenMap()
    history: FrozenList[Event] = FrozenList()
    compact_revision: Revision = 0
    leases: FrozenMap[LeaseId, Lease] = FrozenMap()
    auth: Auth = Auth()
    alarms: Alarms = ()
    membership: Membership = Membership()
    sub_revisions: FrozenMap[str, int] = FrozenMap()

    def get(self, key: str) -> KeyValue | None:
        """The key as it is now; None when it is not there."""
        return self.keys.get(key)

    def range(self, prefix: str) -> tuple[KeyValue, ...]:
        """All keys that begin with ``prefix``, ascending."""
        return tuple(within(self.keys, *prefixed(prefix)))

    def put(self, key: str, value: Any) -> Store:
        """The store with ``key`` written, one revision later."""
        return self.do(Put(key, value))[0]

    def delete(self, key: str) -> Store:
        """The store without ``key``, one revision later; itself when the key is not there."""
        return self.do(DeleteRange(key))[0]

    def txn(self, txn: Txn) -> tuple[Store, TxnReply]:
        """The store after the transaction, and its result."""
        store, reply = self.do(txn)
        assert isinstance(reply, TxnReply)
        return store, reply

    def do(self, request: Request) -> tuple[Store, Reply]:
        """The store after the request, and the answer to it."""
        if not isinstance(request, Operation):
            return self._do_other(request)
        why = self.why_not(request)
        if why:
            return self, Refused(self.revision, why)
        writer = _Writer(self)
        reply = writer.do(request)
        if isinstance(reply, TxnReply):
            reply = TxnReply(writer.now, reply.succeeded, reply.replies)
        return writer.store(), reply

    def _do_other(self, request: Request) -> tuple[Store, Reply]:
        if isinstance(request, Compact):
            why = self._why_not_compact(request.revision)
            if why:
                return self, Refused(self.revision, why)
            return self.compact(request.revision), CompactReply(self.revision)
        if isinstance(request, LeaseRequest):
            return self._do_lease(request)
        if isinstance(request, AuthRequest):
            why = self.auth.why_not(request)
            if why:
                return self, Refused(self.revision, why)
            after = self.auth.after(request)
            changed = self if after == self.auth else evolve(self, auth=after)
            return changed, self.auth.reply(request, self.revision)
        if isinstance(request, Alarm):
            alarms, told = after_alarm(self.alarms, request)
            return evolve(self, alarms=alarms), alarm_reply(self.revision, told)
        assert isinstance(request, MemberChange), "a server does that, and no store"
        why = self.membership.why_not(request)
        if why:
            return self, Refused(self.revision, why)
        members = self.membership.after(request)
        return evolve(self, membership=members), MembersReply(tuple(members.peers.values()))

    def _do_lease(self, request: LeaseRequest) -> tuple[Store, Reply]:
        leases, gone, reply = answer_about_leases(request, self.revision, self.leases, self.keys)
        if leases is self.leases:
            return self, reply
        writer = _Writer(self)
        for kv in gone:
            writer.delete(kv, writer.revision)
        return evolve(writer.store(), leases=leases), reply

    def why_not(self, request: Operation) -> str:
        """Why the store refuses it; "" when it does not. Nothing is written where it does.

        Of a transaction everything that it would do is looked at first.
        """
        if not isinstance(request, Txn):
            if isinstance(request, Range) and request.revision < 0:
                return ""  # what is no revision is none, but in a transaction
            return first_refusal(tuple(self._refusals(request)), alone=True)
        refusals = [each for done in self._chosen(request) for each in self._refusals(done)]
        return first_refusal(tuple(refusals), alone=False)

    def _chosen(self, txn: Txn) -> Iterator[Operation]:
        """What a transaction will do, that of nested ones too, in order."""
        for operation in txn.success if self.succeeds(txn) else txn.failure:
            if isinstance(operation, Txn):
                yield from self._chosen(operation)
            else:
                yield operation

    def _refusals(self, request: Operation) -> Iterator[str]:
        if isinstance(request, Put):
            keeps = request.ignore_value or request.ignore_lease
            if keeps and request.key not in self.keys:
                yield KEY_NOT_FOUND
            if request.lease and request.lease not in self.leases:
                yield LEASE_NOT_FOUND
        elif isinstance(request, Range) and request.revision:
            if request.revision > self.revision:
                yield FUTURE_REVISION
            elif request.revision < (self.compact_revision or NEVER):
                yield COMPACTED

    def find(self, request: Range) -> tuple[KeyValue, ...]:
        """The keys of the range, ascending, as they were at the revision that it asks for."""
        now = within(self.keys, request.key, request.range_end)
        if not 0 < request.revision < self.revision:
            return tuple(now)
        return as_they_were(now, self.events_after(request.revision), request)

    def succeeds(self, txn: Txn) -> bool:
        """Whether all compares of a transaction hold now."""
        return all(map(self.holds, txn.compares))

    def holds(self, compare: Compare) -> bool:
        """Whether one compare holds now, of every key that it is about."""
        found = tuple(within(self.keys, compare.key, compare.range_end))
        if not found:  # a value that is not there is not even another one
            return compare.target != "value" and _stands(compare, 0)
        return all(_stands(compare, getattr(kv, compare.target)) for kv in found)

    def events_after(self, revision: int, until: int | None = None) -> tuple[Event, ...]:
        """The changes after ``revision``, oldest first, as far as they were not compacted.

        ``until``: the last revision that is wanted.
        """
        return self.history.after(revision, _revision, until)

    def _why_not_compact(self, revision: int) -> str:
        if revision <= self.compact_revision:
            return COMPACTED
        return FUTURE_REVISION if revision > self.revision else ""

    def compact(self, revision: int) -> Store:
        """The store without the history before ``revision``."""
        history = self.history
        older = bisect_left(history, revision, key=_revision)
        newer = bisect_right(history, revision, key=_revision)
        of_it = history[older:newer]
        kept = tuple(event for event in of_it if is_kept(event, revision))
        if kept == of_it:
            left = history.drop(older)
        else:
            left = FrozenList((*kept, *history[newer:]))
        subs = self.sub_revisions
        for sub, event in numbered(history[:older]):
            is_told = sub and event.kind == "put"
            subs = subs.set(event.key, sub) if is_told else subs.discard(event.key)
        return evolve(self, history=left, compact_revision=revision, sub_revisions=subs)


def numbered(events: Iterable[Event]) -> Iterator[tuple[int, Event]]:
    """Each event with its sub revision: its place in its transaction, from 0."""
    for _, together in groupby(events, _revision):
        yield from enumerate(together)


def first_refusal(refusals: tuple[str, ...], alone: bool) -> str:
    """What is said where there are several reasons to refuse, in the order of the operations.

    ``alone``: whether it is no transaction.
    """
    return refusals[0] if refusals else ""


def _stands(compare: Compare, actual: Any) -> bool:
    match compare.relation:
        case "=":
            return bool(actual == compare.value)
        case "!=":
            return bool(actual != compare.value)
        case "<":
            return bool(actual < compare.value)
    return bool(actual > compare.value)


class _Writer:
    """The one write of a transaction, while it goes on."""

    def __init__(self, before: Store) -> None:
        self.before = before
        self.revision = before.revision + 1
        self.keys = before.keys
        self.events: list[Event] = []

    @property
    def now(self) -> int:
        """The revision that what is done now is answered with."""
        return self.events[-1].revision if self.events else self.before.revision

    def do(self, request: Operation) -> Reply:
        """One operation; it sees what those before it have written."""
        match request:
            case Range():
                return self._range(request)
            case Put():
                return self._put(request)
            case DeleteRange():
                gone = tuple(within(self.keys, request.key, request.range_end))
                for position, kv in enumerate(gone):
                    of_range = sub_revision_of_range(self.revision, position)
                    one = sub_revision(self.revision, len(self.events))
                    self.delete(kv, of_range if request.range_end else one)
                return DeleteRangeReply(self.now, len(gone), gone if request.prev_kv else ())
            case Txn():
                return self._txn(request)

    def _range(self, request: Range) -> RangeReply:
        """The past is that of the store as it was, the present that of the transaction."""
        if request.revision > 0:
            found = self.before.find(request)
        else:
            found = tuple(within(self.keys, request.key, request.range_end))
        return answer(request, found, self.now)

    def _txn(self, txn: Txn) -> TxnReply:
        """Conditions are about the keys as they were before anything was written.

        Those of nested transactions too (etcd ``apply_txn.go``, compareToPath).
        """
        succeeded = self.before.succeeds(txn)
        replies = tuple([self.do(each) for each in (txn.success if succeeded else txn.failure)])
        return TxnReply(0, succeeded, replies)

    def _put(self, request: Put) -> PutReply:
        key = request.key
        was = self.keys.get(key)
        previous = predecessor(self.before.history, self.keys, key)
        revision = sub_revision(self.revision, len(self.events))
        now = next_version(previous, key, request.value, revision)
        if was is not None and request.ignore_value:
            now = evolve(now, value=was.value)
        lease = was.lease if was is not None and request.ignore_lease else request.lease
        if lease:
            now = evolve(now, lease=lease)
        self.events.append(Event("put", revision, now, was))
        self.keys = self.keys.set(key, now)
        return PutReply(self.now, was if request.prev_kv else None)

    def delete(self, found: KeyValue, revision: int) -> None:
        """A key that is there goes."""
        self.keys = self.keys.discard(found.key)
        self.events.append(Event("delete", revision, found, found))

    def store(self) -> Store:
        """The store after it; the same as before when nothing was written."""
        if not self.events:
            return self.before
        before = self.before
        history = before.history.extend(tuple(self.events))
        revision = self.events[-1].revision
        leases = before.leases
        for event in self.events if leases else ():
            old = 0 if event.previous is None else event.previous.lease
            new = event.current.lease if event.kind == "put" else 0
            leases = reattached(leases, event.key, old, new)
        return evolve(before, revision=revision, keys=self.keys, history=history, leases=leases)


def sub_revision(main: int, position: int) -> int:
    """The main revision of the write at ``position`` in a transaction: one for all of them."""
    return main


def sub_revision_of_range(main: int, position: int) -> int:
    """The main revision at which a range delete removes its key number ``position``."""
    return main


def predecessor(
    history: FrozenList[Event], keys: FrozenMap[str, KeyValue], key: str
) -> KeyValue | None:
    """What a put goes on from: the key as it is; nothing of what it was before a delete."""
    return keys.get(key)


def next_version(previous: KeyValue | None, key: str, value: Any, revision: int) -> KeyValue:
    """The key after a put; a key that was deleted starts again at version 1."""
    if previous is None:
        return KeyValue(key, value, revision, revision, 1)
    return KeyValue(key, value, previous.create_revision, revision, previous.version + 1)


def is_kept(event: Event, compact_revision: int) -> bool:
    """Whether a compaction leaves an event of its own revision: a watch may begin there.

    What is older goes, what is newer stays. A delete's tombstone stays too, when the delete is of
    that revision (etcd issues 18089 and 19179).
    """
    return event.revision >= compact_revision
