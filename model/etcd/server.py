"""One server of the replicated store (etcd ``server/etcdserver``, ``server/storage/backend``).

It is what Raft's members replicate: an application (``raft/group/application.py``). Rules of this
file: each server applies committed entries to its own ``Store``. A write is answered by the server
that proposed it, once it has applied it; a linearizable read once the index that Raft confirmed is
applied there; a serializable read at once. What it has applied is in memory until its backend
commits: then the keys and the index of the last entry in them, the *consistent index*, are on disk
together. After a crash the store is what the backend has, or a snapshot if that is newer, and the
log's entries above the consistent index are applied again.
"""

from __future__ import annotations

from collections.abc import Hashable
from functools import lru_cache

from attrs import frozen

from wavetank.model.etcd.alarms import why_alarmed
from wavetank.model.etcd.backend import Backend, DbFile, revision_at_start, scheduled
from wavetank.model.etcd.call import ITSELF, Call
from wavetank.model.etcd.lease_requests import LeaseTimeToLiveReply
from wavetank.model.etcd.leases import attached
from wavetank.model.etcd.lessor import Lessor
from wavetank.model.etcd.member_requests import MemberChange
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.observed import Executed
from wavetank.model.etcd.permissions import why_denied
from wavetank.model.etcd.requests import Refused, Reply
from wavetank.model.etcd.watch import Watch
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.application import Done
from wavetank.model.raft.log import Entry, Snapshot
from wavetank.model.raft.node import ReadState
from wavetank.model.same import Same
from wavetank.model.sorts import Index, MemberId


@frozen(slots=False)
class Server:
    """What one running server holds in memory.

    ``id``: its member of the group.
    ``store``: what it has applied.
    ``applied``: up to which log index.
    ``writes``: its clients' calls that wait to be applied, by id.
    ``reads``: those that wait for Raft to confirm an index, by id.
    ``ready``: by id, the index that must be applied before a confirmed read is answered.
    ``watches``: by client and the client's id of the watch.
    ``answers``: what it has to tell its clients now, in order; they are on their way at once.
    ``file``: how far its compactions have come.
    ``lessor``: the seconds of leases, while it is the one that counts them.
    ``received``: snapshots that are on its disk and that it has not opened yet, oldest first.
    ``moving``: the call that waits for another member to lead.
    ``panic``: why a real server would have ended here; "" for no reason.
    """

    id: MemberId
    store: Store = Store()
    applied: Index = Index(0)
    writes: FrozenMap[str, Call] = FrozenMap()
    reads: FrozenMap[str, Call] = FrozenMap()
    ready: FrozenMap[str, Index] = FrozenMap()
    watches: FrozenMap[tuple[str, str], Watch] = FrozenMap()
    answers: tuple[tuple[Call, Reply], ...] = ()
    file: DbFile = DbFile()
    lessor: Lessor | None = None
    received: tuple[Snapshot, ...] = ()
    moving: Call | None = None
    panic: str = ""


@frozen
class EtcdServers:
    """What the members of etcd's Raft group replicate; a member's state is a :class:`Server`.

    ``works_behind``: to run a compaction and to open a snapshot are steps of their own.
    """

    works_behind: bool = False

    def boot(self, member: MemberId, saved: Hashable) -> Server:
        """A server that has just been started from what its backend has."""
        assert isinstance(saved, Backend)
        store = saved.store
        if self.works_behind:
            store = evolve(store, revision=revision_at_start(saved))
        return Server(member, store, saved.consistent_index, file=saved.file)

    def apply(self, server: Server, entries: tuple[Entry, ...]) -> Done:
        """The entries that are not applied yet are, and what waited for them is answered."""
        seen: list[Executed] = []
        if server.received:
            server = with_snapshots_opened(server)
        before = server.store
        for entry in entries:
            if should_apply(entry.index, server.applied):
                server = _applied(server, entry, seen)
        if self.works_behind and server.store.compact_revision != before.compact_revision:
            server = evolve(server, file=scheduled(server.file, before, server.store))
        return with_reads_served(server), tuple(seen)

    def confirm(self, server: Server, reads: tuple[ReadState, ...]) -> Done:
        """Reads are confirmed; those are answered whose index is applied."""
        ready = {each.context: each.index for each in reads if each.context in server.reads}
        return with_reads_served(evolve(server, ready=server.ready.update(ready))), ()

    def snapshot(self, server: Server) -> Backend:
        """The whole store, with its history and its own consistent index.

        After a restart that may be beyond what the node knows applied, and so beyond the snapshot.
        """
        server = with_snapshots_opened(server)
        return Backend(server.store, server.applied)

    def restore(self, server: Server, snapshot: Snapshot) -> Server:
        """The store is that of the snapshot, if it is newer; watches go on where they stand."""
        if snapshot.index <= server.applied:
            return server
        server = evolve(server, received=(*kept_snapshots(server.received), snapshot))
        return server if self.works_behind else with_snapshots_opened(server)


def kept_snapshots(received: tuple[Snapshot, ...]) -> tuple[Snapshot, ...]:
    """What stays on disk when a newer snapshot arrives: all that is yet to be opened.

    The apply loop will ask for each (etcd issue 18055).
    """
    return received


def with_snapshots_opened(server: Server) -> Server:
    """The server with the store of the last snapshot that it has received."""
    for snapshot in server.received:
        if not isinstance(snapshot.data, Backend):
            server = evolve(server, panic=f"the file of snapshot {snapshot.index} is not there")
            continue
        store = recovered_store(server.store, snapshot.data.store)
        watches = server.watches.update(
            {n: recovered_watch(w, store) for n, w in server.watches.items()}
        )
        applied = snapshot.data.consistent_index
        server = evolve(server, store=store, applied=applied, watches=watches, file=DbFile())
    return with_reads_served(evolve(server, received=()))


def recovered_store(own: Store, received: Store) -> Store:
    """The store after a snapshot: nothing of its ``own`` stays in memory (etcd issue 14571)."""
    if not received.leases:
        return received
    return evolve(received, leases=attached(received.leases, received.keys))


def recovered_watch(watch: Watch, store: Store) -> Watch:
    """A watch after a snapshot: it goes on where it stands (etcd issue 15271)."""
    return watch


def _applied(server: Server, entry: Entry, seen: list[Executed]) -> Server:
    """The server with one entry applied."""
    call = entry.data
    if not isinstance(call, Call):  # the empty entry of a new leader, a change of the group
        return evolve(server, applied=entry.index)
    store, reply = execute(server.store, call if call.id in server.writes else of_another(call))
    seen.append(Executed(server.id, entry.index, call, store, reply))
    if call.id not in server.writes:
        return evolve(server, store=store, applied=entry.index)
    return evolve(
        server,
        store=store,
        applied=entry.index,
        writes=server.writes.discard(call.id),
        answers=(*server.answers, (call, reply)),
    )


def with_reads_served(server: Server) -> Server:
    """The server with its confirmed reads answered, as far as their index is applied."""
    for call_id, index in server.ready.items():
        if is_read_ready(server, index):
            call = server.reads[call_id]
            server = evolve(
                read_locally(server, call),
                reads=server.reads.discard(call_id),
                ready=server.ready.discard(call_id),
            )
    return server


def read_locally(server: Server, call: Call) -> Server:
    """The server with a read answered from what its store has now."""
    _, reply = apply_call(server.store, call)
    if server.lessor and isinstance(reply, LeaseTimeToLiveReply) and reply.id in server.lessor:
        is_there = reply.id in server.store.leases  # the lessor hears of a revocation after this
        reply = evolve(reply, ttl=server.lessor[reply.id].left) if is_there else reply
    return evolve(server, answers=(*server.answers, (call, reply)))


def should_apply(index: Index, applied: Index) -> bool:
    """Whether the entry at ``index`` is still to be applied: not if the backend has it already."""
    return index > applied


def of_another(call: Call) -> Call:
    """What is applied of a call that another server answers: all of it.

    Its ranges too, for which it may be refused (etcd issue 18667).
    """
    return call


def is_read_ready(server: Server, index: Index) -> bool:
    """Whether a read that was confirmed at ``index`` may be answered: not before it is applied."""
    return server.applied >= index


def apply_call(store: Store, call: Call) -> tuple[Store, Reply]:
    """What a call does to a store, if alarms and permissions let it: the same on every server."""
    request = call.request
    why = why_alarmed(store.alarms, request) if store.alarms else ""
    if store.auth.enabled and call.client != ITSELF and not isinstance(request, MemberChange):
        why = why or why_denied(store, call.user, request)  # for members it was asked before
    return (store, Refused(0, why)) if why else store.do(request)


@lru_cache(maxsize=256)
def _executed(store: Same[Store], call: Same[Call]) -> tuple[Store, Reply]:
    return apply_call(store.it, call.it)


def execute(store: Store, call: Call) -> tuple[Store, Reply]:
    """``apply_call``, remembered: servers that apply the same to the same share the outcome.

    Equal stores are then one object, which makes comparing members free.
    """
    return _executed(Same(store), Same(call))
