"""One server of the replicated store (etcd ``server/etcdserver``, ``server/storage/backend``).

The server is the application that Raft replicates (``raft/group/application.py``): each one applies
committed entries to its own ``Store``. The server that proposed a write responds once it has
applied it. A linearizable read is served once the read index confirmed by Raft is applied locally,
and a serializable read immediately.

Applied state stays in memory until the backend commits, which atomically persists the keys and the
*consistent index*, the index of the last entry they include. After a crash the store is loaded from
the backend, or from a snapshot if that is newer, and the log entries above the consistent index are
applied again.
"""

from __future__ import annotations

from collections.abc import Hashable
from functools import lru_cache

from wavetank.model.etcd.alarms import alarm_rejection_error
from wavetank.model.etcd.backend import (
    Backend,
    DbFile,
    db_size,
    revision_at_start,
    schedule_compaction,
)
from wavetank.model.etcd.call import INTERNAL_CLIENT_NAME, InFlightCall
from wavetank.model.etcd.lease_requests import LeaseTimeToLiveReply
from wavetank.model.etcd.leases import reattach_all_keys
from wavetank.model.etcd.lessor import Lessor
from wavetank.model.etcd.member_requests import MemberChange
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.observed import Executed
from wavetank.model.etcd.permissions import permission_error
from wavetank.model.etcd.requests import Refused, Reply
from wavetank.model.etcd.watch import Watch
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import IdentityKey
from wavetank.model.raft.group.application import ApplicationResult
from wavetank.model.raft.log import Entry, Snapshot
from wavetank.model.raft.node import ReadState
from wavetank.model.semantic_types import Index, MemberId
from wavetank.model.values import SupportsVars, frozen


@frozen
class Server(SupportsVars):
    """The in-memory state of a running server.

    - ``id``: its member id in the Raft group.
    - ``store``: the applied state.
    - ``applied``: the index of the last applied log entry.
    - ``writes``: its clients' calls waiting to be applied, by id.
    - ``reads``: its clients' pending linearizable reads, by id.
    - ``ready``: the read index of each confirmed read, by call id. The read is served once that
      index is applied.
    - ``watches``: the watches, by client name and watch id.
    - ``answers``: the responses to send to clients, in order. They are sent immediately.
    - ``file``: the progress of compaction.
    - ``lessor``: the lease timers, while this server is the primary lessor.
    - ``received``: snapshots that are on disk but not yet opened, oldest first.
    - ``moving``: the MoveLeader call waiting for the target to become leader.
    - ``panic``: the reason why a real server would have panicked, or "".
    """

    id: MemberId
    store: Store = Store()
    applied: Index = Index(0)
    writes: FrozenMap[str, InFlightCall] = FrozenMap()
    reads: FrozenMap[str, InFlightCall] = FrozenMap()
    ready: FrozenMap[str, Index] = FrozenMap()
    watches: FrozenMap[tuple[str, str], Watch] = FrozenMap()
    answers: tuple[tuple[InFlightCall, Reply], ...] = ()
    file: DbFile = DbFile()
    lessor: Lessor | None = None
    received: tuple[Snapshot, ...] = ()
    moving: InFlightCall | None = None
    panic: str = ""

    def _short_repr(self) -> str:
        return f"<Server {self.id}, applied {self.applied}, with {self.store!r}>"


@frozen
class EtcdRaftApplication:
    """The Raft application of etcd. Each member's application state is a :class:`Server`.

    ``works_behind``, ``keeps_file_size``: as in ``ServerConfig``.
    """

    works_behind: bool = False
    keeps_file_size: bool = False

    def boot(self, member: MemberId, saved: Hashable) -> Server:
        """Return a newly started server, loaded from its backend."""
        assert isinstance(saved, Backend)
        store = saved.store
        if self.works_behind:
            store = evolve(store, revision=revision_at_start(saved))
        return Server(member, store, saved.consistent_index, file=saved.file)

    def apply(self, server: Server, entries: tuple[Entry, ...]) -> ApplicationResult:
        """Apply the entries not yet applied, and respond to the calls that waited for them."""
        executed: list[Executed] = []
        if server.received:
            server = apply_received_snapshots(server)
        before = server.store
        for entry in entries:
            if should_apply(entry.index, server.applied):
                server = _apply_entry(server, entry, executed)
        if self.keeps_file_size and server.store.compact_revision != before.compact_revision:
            server = evolve(server, file=evolve(server.file, size=db_size(before, server.file)))
        if self.works_behind and server.store.compact_revision != before.compact_revision:
            server = evolve(server, file=schedule_compaction(server.file, before, server.store))
        return serve_confirmed_reads(server), tuple(executed)

    def confirm(self, server: Server, reads: tuple[ReadState, ...]) -> ApplicationResult:
        """Record confirmed reads, and serve those whose read index is applied."""
        ready = {each.context: each.index for each in reads if each.context in server.reads}
        return serve_confirmed_reads(evolve(server, ready=server.ready.update(ready))), ()

    def snapshot(self, server: Server) -> Backend:
        """Return the whole store, with its history and its own consistent index.

        After a restart, that index can be ahead of the node's applied index, and so of the
        snapshot's.
        """
        server = apply_received_snapshots(server)
        return Backend(server.store, server.applied)

    def restore(self, server: Server, snapshot: Snapshot) -> Server:
        """Restore the store from the snapshot if that is newer. Watches keep their positions."""
        if snapshot.index <= server.applied:
            return server
        server = evolve(server, received=(*retained_snapshots(server.received), snapshot))
        return server if self.works_behind else apply_received_snapshots(server)


def retained_snapshots(received: tuple[Snapshot, ...]) -> tuple[Snapshot, ...]:
    """Return the snapshots that stay on disk when a newer one arrives: all unopened ones.

    The apply loop will open each of them (etcd issue 18055).
    """
    return received


def apply_received_snapshots(server: Server) -> Server:
    """Open the received snapshots, leaving the server with the store of the last one."""
    for snapshot in server.received:
        if not isinstance(snapshot.data, Backend):
            server = evolve(server, panic=f"the file of snapshot {snapshot.index} is not there")
            continue
        store = store_after_snapshot(server.store, snapshot.data.store)
        watches = server.watches.update(
            {key: watch_after_snapshot(watch, store) for key, watch in server.watches.items()}
        )
        applied = snapshot.data.consistent_index
        server = evolve(server, store=store, applied=applied, watches=watches, file=DbFile())
    return serve_confirmed_reads(evolve(server, received=()))


def store_after_snapshot(own: Store, received: Store) -> Store:
    """Return the store after a snapshot. Nothing of ``own`` stays in memory (etcd issue 14571)."""
    if not received.leases:
        return received
    return evolve(received, leases=reattach_all_keys(received.leases, received.keys))


def watch_after_snapshot(watch: Watch, store: Store) -> Watch:
    """Return a watch after a snapshot: it continues from its position (etcd issue 15271).

    This is a function so that the defect for that issue can replace it.
    """
    return watch


def _apply_entry(server: Server, entry: Entry, executed: list[Executed]) -> Server:
    """Apply one entry to the server."""
    call = entry.data
    # A new leader's empty entry, or a Raft configuration change.
    if not isinstance(call, InFlightCall):
        return evolve(server, applied=entry.index)
    store, reply = apply_call_cached(
        server.store, call if call.id in server.writes else call_to_apply_on_peer(call)
    )
    executed.append(Executed(server.id, entry.index, call, store, reply))
    if call.id not in server.writes:
        return evolve(server, store=store, applied=entry.index)
    return evolve(
        server,
        store=store,
        applied=entry.index,
        writes=server.writes.discard(call.id),
        answers=(*server.answers, (call, reply)),
    )


def serve_confirmed_reads(server: Server) -> Server:
    """Serve the confirmed reads whose read index has been applied."""
    for call_id, index in server.ready.items():
        if is_read_ready(server, index):
            call = server.reads[call_id]
            server = evolve(
                read_locally(server, call),
                reads=server.reads.discard(call_id),
                ready=server.ready.discard(call_id),
            )
    return server


def read_locally(server: Server, call: InFlightCall) -> Server:
    """Serve a read from the server's current store."""
    _, reply = apply_call(server.store, call)
    if server.lessor and isinstance(reply, LeaseTimeToLiveReply) and reply.id in server.lessor:
        exists = reply.id in server.store.leases  # the lessor learns of a revocation later
        whole_seconds = max(server.lessor[reply.id].left - 1, 0)  # etcd rounds down
        reply = evolve(reply, ttl=whole_seconds) if exists else reply
    return evolve(server, answers=(*server.answers, (call, reply)))


def should_apply(index: Index, applied: Index) -> bool:
    """Return whether the entry at ``index`` must be applied: the store does not include it yet."""
    return index > applied


def call_to_apply_on_peer(call: InFlightCall) -> InFlightCall:
    """Return the part of a call to apply when another server responds to it: the whole call.

    This includes its ranges, because they can cause it to be rejected (etcd issue 18667).
    """
    return call


def is_read_ready(server: Server, index: Index) -> bool:
    """Return whether a read with read index ``index`` may be served: that index is applied."""
    return server.applied >= index


def apply_call(store: Store, call: InFlightCall) -> tuple[Store, Reply]:
    """Execute a call on a store, subject to alarms and permissions, identically on all servers."""
    request = call.request
    why = alarm_rejection_error(store.alarms, request) if store.alarms else ""
    if (
        store.auth.enabled
        and call.client != INTERNAL_CLIENT_NAME
        and not isinstance(request, MemberChange)
    ):
        # Membership changes are authorized before they are proposed.
        why = why or permission_error(store, call.user, request)
    return (store, Refused(0, why)) if why else store.do(request)


@lru_cache(maxsize=256)
def _memoized_apply_call(
    store: IdentityKey[Store], call: IdentityKey[InFlightCall]
) -> tuple[Store, Reply]:
    return apply_call(store.it, call.it)


def apply_call_cached(store: Store, call: InFlightCall) -> tuple[Store, Reply]:
    """Run ``apply_call`` with memoization, so that servers with identical inputs share the result.

    Equal stores are then the same object, which makes comparing members cheap.
    """
    return _memoized_apply_call(IdentityKey(store), IdentityKey(call))
