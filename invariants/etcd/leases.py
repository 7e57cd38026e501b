"""What must hold of leases in time, and of a lock that stands on them.

Sources: etcd documentation, "Lease API"; Jepsen's report on etcd 3.4.3, "Locks".
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from operator import attrgetter

from attrs import frozen

from wavetank.invariants.etcd.lease_bounds import LeaseBounds, LeaseTracker
from wavetank.invariants.etcd.servers import rounds_to_serve, stores_to_converge
from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import always, eventually, history, sometimes
from wavetank.invariants.raft.quorums import nodes_of
from wavetank.model.etcd.call import ITSELF, Call
from wavetank.model.etcd.cluster import EtcdConfig, EtcdWorld
from wavetank.model.etcd.lease_actions import LOCK, counts_leases
from wavetank.model.etcd.lease_requests import (
    LeaseCheckpoint,
    LeaseGrant,
    LeaseGrantReply,
    LeaseKeepAlive,
    LeaseKeepAliveReply,
    LeaseRequest,
    LeaseRevoke,
)
from wavetank.model.etcd.observed import Executed, Invoked, Returned, SecondPassed
from wavetank.model.etcd.requests import DeleteRangeReply, Refused, Reply, Txn, TxnReply
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.observed import BecameLeader
from wavetank.model.world import Observation

EXPIRY_SLACK_SECONDS = 1
"""Seconds by which a lease may be late: the election timeout that a new leader adds."""


@frozen
class LeaseHistory:
    """``times`` of the leases at second ``now``, after the log entry ``index``.

    ``asked``: when grants and keepalives were, by call. ``used``: the ids that were ever granted.
    """

    times: LeaseTracker = LeaseTracker(EXPIRY_SLACK_SECONDS)
    now: int = 0
    index: int = 0
    asked: FrozenMap[str, int] = FrozenMap()
    used: tuple[int, ...] = ()


@ghost(
    "lease",
    start=lambda world: LeaseHistory(),
    sees=(Invoked, Returned, Executed, BecameLeader, SecondPassed),
)
def lease_times(
    timed: LeaseHistory, before: EtcdWorld, seen: Observation, after: EtcdWorld
) -> LeaseHistory:
    """From when to when each lease may end."""
    if not after.config.servers.counts_leases:
        return timed
    times = timed.times
    match seen:
        case SecondPassed():
            return evolve(
                timed, now=timed.now + 1, times=times.calm_for(_has_stable_leader(before))
            )
        case BecameLeader():
            return evolve(timed, times=times.failed_over())
        case Invoked(Call(call, _, LeaseGrant(id=lease) | LeaseKeepAlive(lease))):
            return evolve(
                timed, times=times.perhaps_renewed(lease), asked=timed.asked.set(call, timed.now)
            )
        case Returned(call, _, LeaseGrantReply(_, lease, ttl) | LeaseKeepAliveReply(_, lease, ttl)):
            until = timed.asked[call.id] + ttl if ttl else 0
            return evolve(timed, times=times.promised(lease, until))
        case Executed() if seen.index > timed.index and not isinstance(seen.result, Refused):
            return _record_execution(evolve(timed, index=seen.index), seen)
    return timed


def _record_execution(timed: LeaseHistory, seen: Executed) -> LeaseHistory:
    """Of an id that is granted again nothing is promised: the end of the first may be under way."""
    times = timed.times
    match seen.request.request, seen.result:
        case _, LeaseGrantReply(_, lease, ttl) if lease not in timed.used:
            return evolve(timed, times=times.granted(lease, ttl), used=(*timed.used, lease))
        case LeaseRevoke(lease), _ if seen.request.client == ITSELF:
            times = times.expired(lease, timed.now)
        case ((LeaseRevoke(lease) | LeaseGrant(_, lease)), _):
            times = times.revoked(lease)
        case LeaseKeepAlive(lease), _:
            times = times.perhaps_renewed(lease)
        case LeaseCheckpoint(lease, remaining), _:
            times = times.checkpointed(lease, remaining)
    return evolve(timed, times=times)


def _has_stable_leader(world: EtcdWorld) -> bool:
    """Whether the newest term has a leader that stays one, and has applied all of its log."""
    members = world.group.members
    term = max(member.disk.written.term for member in members.values())
    return any(
        (node.leader, node.term, node.applied) == (node.id, term, node.log.last_index)
        and not node.transferee
        for node in nodes_of(members)
    )


_get_config = attrgetter("config")


@always(
    "lease", source="etcd Lease API; etcd issue 15247", reads=_get_config, ghosts=(lease_times,)
)
def a_lease_does_not_end_early(config: EtcdConfig, timed: LeaseHistory) -> Iterator[str]:
    """A lease lives its time from the last grant or keepalive that was answered."""
    yield from timed.times.early()


@always("lease", source="etcd Lease API; etcd issue 9888", reads=_get_config, ghosts=(lease_times,))
def a_lease_does_not_end_late(config: EtcdConfig, timed: LeaseHistory) -> Iterator[str]:
    """One leader ends a lease in its time; a new one gives it no more than its last checkpoint."""
    for lease in timed.times.spans:
        yield from timed.times.late(lease)


@always("lease", source="etcd issue 9888", reads=_get_config, ghosts=(lease_times,), anomaly="E16")
def a_lease_ends_in_time_whoever_leads(config: EtcdConfig, timed: LeaseHistory) -> Iterator[str]:
    """A change of the leader does not give a lease its whole time again. Not so in etcd."""
    for lease in timed.times.spans:
        yield from timed.times.late(lease, whoever_leads=True)


@eventually(
    "lease",
    source="etcd Lease API: expiry",
    within=lambda world: rounds_to_serve(world) + world.config.lease_ttl,
)
def leases_expire(world: EtcdWorld) -> Iterator[str]:
    """The leases of clients' own that nobody keeps alive are gone from every member."""
    for server_id, store in stores_to_converge(world).items() if counts_leases(world) else ():
        for number, lease in store.leases.items():
            if lease.ttl <= world.config.lease_ttl:
                yield f"server {server_id} still has lease {number}"


def _acquires_lock(call: Call, result: Reply) -> bool | None:
    """Of a transaction on the lock that has succeeded: whether it takes it; else None."""
    request = call.request
    if not isinstance(result, TxnReply) or not isinstance(request, Txn) or not result.succeeded:
        return None
    return next((not each.value for each in request.compares if each.key == LOCK), None)


def _holder_after(holder: str, seen: Invoked | Returned) -> str:
    """The client that got the lock and has no reason to think it lost; "" for none."""
    call = seen.request
    if isinstance(seen, Invoked):
        return "" if call.client == holder and isinstance(call.request, LeaseRequest) else holder
    if isinstance(seen.result, DeleteRangeReply):
        return ""
    return call.client if _acquires_lock(call, seen.result) else holder


@history(
    "lease", source="Jepsen etcd 3.4.3: locks", start="", sees=(Invoked, Returned), anomaly="E17"
)
def a_lock_has_one_holder(holder: str, seen: Invoked | Returned) -> Generator[str, None, str]:
    """Nobody gets the lock while another has no reason to think it lost. Not so in etcd."""
    now = _holder_after(holder, seen)
    if holder and now not in ("", holder):
        yield f"{now} is told that it has the lock, and {holder} thinks the same"
    return now


@ghost("lease", start=lambda world: "", sees=(Invoked, Returned))
def lock_holder(holder: str, before: EtcdWorld, seen: Invoked | Returned, after: EtcdWorld) -> str:
    """Who thinks that it has the lock."""
    return _holder_after(holder, seen) if counts_leases(after) else holder


@history("lease", source="Jepsen etcd 3.4.3: fencing tokens", sees=(Executed,))
def a_fenced_write_is_by_the_holder(nothing: None, seen: Executed) -> Generator[str, None, None]:
    """The lock is taken only when it is free, and a write that names it only from who has it."""
    if _acquires_lock(seen.request, seen.result) is not None:
        lock = seen.store.get(LOCK)
        if lock is None or lock.value != seen.request.client or lock.version != 1:
            yield f"{seen.sentence()}, but {seen.request.client} is not alone to have the lock"


@sometimes(
    "lease", source="etcd Lease API", needs=counts_leases, reads=_get_config, ghosts=(lease_times,)
)
def a_lease_is_promised(config: EtcdConfig, timed: LeaseHistory) -> bool:
    """A client was told of a lease of its own."""
    return any(
        span.promised and span.ttl <= config.lease_ttl for span in timed.times.spans.values()
    )


@sometimes("lease", source="etcd issue 9888", needs=counts_leases, ghosts=(lease_times,))
def a_lease_outlives_its_leader(world: EtcdWorld, timed: LeaseHistory) -> bool:
    """A new leader counts the seconds of a lease anew."""
    return _has_stable_leader(world) and any(
        span.promised
        and span.ttl <= world.config.lease_ttl
        and span.expired is None
        and span.due > span.unextended
        for span in timed.times.spans.values()
    )


@sometimes("lease", source="Jepsen etcd 3.4.3: locks", needs=counts_leases)
def the_lock_is_held(world: EtcdWorld) -> bool:
    """A server has the key of the lock."""
    return any(LOCK in server.store.keys for _, server in world.servers())


def _overdue_leases(timed: LeaseHistory) -> list[LeaseBounds]:
    """The leases that are still there, though all that their clients were promised is over."""
    spans = timed.times.spans.values()
    return [span for span in spans if 0 < span.promised <= timed.now and span.expired is None]


@sometimes(
    "lease", source="etcd Lease API", needs=counts_leases, reads=_get_config, ghosts=(lease_times,)
)
def a_lease_has_run_out(config: EtcdConfig, timed: LeaseHistory) -> bool:
    """Its time is over, and its end is not committed: a keepalive races with the expiry."""
    return bool(_overdue_leases(timed))


@sometimes("lease", source="etcd issue 15247", needs=counts_leases, ghosts=(lease_times,))
def a_new_leader_revives_a_lease(world: EtcdWorld, timed: LeaseHistory) -> bool:
    """A lease that had run out under one leader has its time again under the next."""
    return any(
        span.due > span.unextended for span in _overdue_leases(timed)
    ) and _has_stable_leader(world)


@sometimes("lease", source="Jepsen etcd 3.4.3: locks", needs=counts_leases, ghosts=(lock_holder,))
def a_client_is_sure_of_the_lock(world: EtcdWorld, holder: str) -> bool:
    """It has the lock and has not asked since; a leader serves, and another may ask twice."""
    return bool(holder) and world.asked + 2 <= world.config.requests and _has_stable_leader(world)


@sometimes("lease", source="Jepsen etcd 3.4.3: locks", needs=counts_leases, ghosts=(lock_holder,))
def the_lock_has_expired(world: EtcdWorld, holder: str) -> bool:
    """A client is sure of the lock, and no server has its key any more."""
    return a_client_is_sure_of_the_lock(world, holder) and not the_lock_is_held(world)
