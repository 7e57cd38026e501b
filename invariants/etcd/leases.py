"""Invariants for lease expiry and for a distributed lock built on leases.

Sources: etcd documentation, "Lease API"; Jepsen's report on etcd 3.4.3, "Locks".
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from operator import attrgetter

from attrs import frozen

from wavetank.invariants.etcd.lease_bounds import LeaseBounds, LeaseTracker
from wavetank.invariants.etcd.servers import etcd_liveness_rounds, stores_to_converge
from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import always, eventually, history, sometimes
from wavetank.invariants.raft.quorums import nodes_of
from wavetank.model.etcd.call import INTERNAL_CLIENT_NAME, InFlightCall
from wavetank.model.etcd.cluster import EtcdConfig, EtcdState
from wavetank.model.etcd.lease_actions import LOCK_KEY, tracks_lease_expiry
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
from wavetank.model.interface import Observation
from wavetank.model.raft.group.observed import BecameLeader

EXPIRY_SLACK_SECONDS = 1
"""Seconds by which a lease may expire late: the election timeout that a new leader adds."""


@frozen
class LeaseHistory:
    """The lease history of a run.

    - ``times``: the expiry bounds of the leases.
    - ``now``: the current time in seconds.
    - ``index``: the index of the last log entry taken into account.
    - ``asked``: the time at which each grant and keepalive was requested, by call ID.
    - ``used``: all lease IDs ever granted.
    """

    times: LeaseTracker = LeaseTracker(EXPIRY_SLACK_SECONDS)
    now: int = 0
    index: int = 0
    asked: FrozenMap[str, int] = FrozenMap()
    used: tuple[int, ...] = ()


@ghost(
    "lease",
    start=lambda state: LeaseHistory(),
    sees=(Invoked, Returned, Executed, BecameLeader, SecondPassed),
)
def lease_times(
    timed: LeaseHistory, before: EtcdState, seen: Observation, after: EtcdState
) -> LeaseHistory:
    """The earliest and latest permitted expiry of each lease."""
    if not after.config.servers.counts_leases:
        return timed
    times = timed.times
    match seen:
        case SecondPassed():
            return evolve(
                timed,
                now=timed.now + 1,
                times=times.after_stable_seconds(_has_stable_leader(before)),
            )
        case BecameLeader():
            return evolve(timed, times=times.failed_over())
        case Invoked(InFlightCall(call, _, LeaseGrant(id=lease) | LeaseKeepAlive(lease))):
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
    """Update the lease history for an applied request.

    A lease ID that is granted again is no longer tracked, because the expiry of the first lease may
    still be in flight.
    """
    times = timed.times
    match seen.request.request, seen.result:
        case _, LeaseGrantReply(_, lease, ttl) if lease not in timed.used:
            return evolve(timed, times=times.granted(lease, ttl), used=(*timed.used, lease))
        case LeaseRevoke(lease), _ if seen.request.client == INTERNAL_CLIENT_NAME:
            times = times.expired(lease, timed.now)
        case ((LeaseRevoke(lease) | LeaseGrant(_, lease)), _):
            times = times.revoked(lease)
        case LeaseKeepAlive(lease), _:
            times = times.perhaps_renewed(lease)
        case LeaseCheckpoint(lease, remaining), _:
            times = times.checkpointed(lease, remaining)
    return evolve(timed, times=times)


def _has_stable_leader(state: EtcdState) -> bool:
    """Return whether the latest term has a leader that has applied its whole log.

    A leader that is transferring leadership does not count.
    """
    members = state.group.members
    term = max(member.disk.written.term for member in members.values())
    return any(
        (node.leader, node.term, node.applied) == (node.id, term, node.log.last_index)
        and not node.transferee
        for node in nodes_of(members)
    )


etcd_config_of = attrgetter("config")


@always(
    "lease", source="etcd Lease API; etcd issue 15247", reads=etcd_config_of, ghosts=(lease_times,)
)
def etcd_lease_never_expires_early(config: EtcdConfig, timed: LeaseHistory) -> Iterator[str]:
    """A lease lives for at least its TTL after the last acknowledged grant or keepalive."""
    yield from timed.times.early()


@always(
    "lease", source="etcd issue 9888", reads=etcd_config_of, ghosts=(lease_times,), anomaly="E16"
)
def etcd_lease_ttl_survives_leader_change(config: EtcdConfig, timed: LeaseHistory) -> Iterator[str]:
    """A leader change does not restart the TTL of a lease. etcd does not guarantee this."""
    for lease in timed.times.spans:
        yield from timed.times.late(lease, whoever_leads=True)


@eventually(
    "lease",
    source="etcd Lease API: expiry",
    within=lambda state: etcd_liveness_rounds(state) + state.config.lease_ttl,
)
def etcd_leases_expire_without_keepalive(state: EtcdState) -> Iterator[str]:
    """Client leases that are not kept alive are eventually removed from every member."""
    for server_id, store in stores_to_converge(state).items() if tracks_lease_expiry(state) else ():
        for number, lease in store.leases.items():
            if lease.ttl <= state.config.lease_ttl:
                yield f"lease {number} is not kept alive, but has not expired on server {server_id}"


def _acquires_lock(call: InFlightCall, result: Reply) -> bool | None:
    """Return whether a successful transaction on the lock acquires it; None for other requests."""
    request = call.request
    if not isinstance(result, TxnReply) or not isinstance(request, Txn) or not result.succeeded:
        return None
    return next((not each.value for each in request.compares if each.key == LOCK_KEY), None)


def _lock_holder_after(holder: str, seen: Invoked | Returned) -> str:
    """Return the client that believes it holds the lock after this observation, or ""."""
    call = seen.request
    if isinstance(seen, Invoked):
        return "" if call.client == holder and isinstance(call.request, LeaseRequest) else holder
    if isinstance(seen.result, DeleteRangeReply):
        return ""
    return call.client if _acquires_lock(call, seen.result) else holder


@history(
    "lease", source="Jepsen etcd 3.4.3: locks", start="", sees=(Invoked, Returned), anomaly="E17"
)
def etcd_lock_is_mutually_exclusive(
    holder: str, seen: Invoked | Returned
) -> Generator[str, None, str]:
    """No client acquires the lock while another client believes it holds the lock.

    etcd does not guarantee this.
    """
    now = _lock_holder_after(holder, seen)
    if holder and now not in ("", holder):
        yield f"{now} acquired the lock while {holder} still believes that it holds the lock"
    return now


@ghost("lease", start=lambda state: "", sees=(Invoked, Returned))
def lock_holder(holder: str, before: EtcdState, seen: Invoked | Returned, after: EtcdState) -> str:
    """The client that believes it holds the lock."""
    return _lock_holder_after(holder, seen) if tracks_lease_expiry(after) else holder


@history("lease", source="Jepsen etcd 3.4.3: fencing tokens", sees=(Executed,))
def etcd_lock_blocks_other_acquirers_and_writers(
    nothing: None, seen: Executed
) -> Generator[str, None, None]:
    """The lock is acquired only when it is free, and only its holder's fenced writes succeed."""
    if _acquires_lock(seen.request, seen.result) is not None:
        lock = seen.store.get(LOCK_KEY)
        if lock is None or lock.value != seen.request.client or lock.version != 1:
            yield (
                f"{seen.sentence()}: the lock transaction succeeded, but {seen.request.client} is "
                "not the only holder of the lock"
            )


@sometimes(
    "lease",
    source="etcd Lease API",
    needs=tracks_lease_expiry,
    reads=etcd_config_of,
    ghosts=(lease_times,),
)
def etcd_lease_acknowledged_to_client(config: EtcdConfig, timed: LeaseHistory) -> bool:
    """A client has received a response that guarantees its lease."""
    return any(
        span.promised and span.ttl <= config.lease_ttl for span in timed.times.spans.values()
    )


@sometimes("lease", source="etcd issue 9888", needs=tracks_lease_expiry, ghosts=(lease_times,))
def etcd_lease_ttl_reset_by_new_leader(state: EtcdState, timed: LeaseHistory) -> bool:
    """A new leader has restarted the TTL of a lease."""
    return _has_stable_leader(state) and any(
        span.promised
        and span.ttl <= state.config.lease_ttl
        and span.expired is None
        and span.due > span.unextended
        for span in timed.times.spans.values()
    )


@sometimes("lease", source="Jepsen etcd 3.4.3: locks", needs=tracks_lease_expiry)
def etcd_lock_held(state: EtcdState) -> bool:
    """The lock's key exists on a server."""
    return any(LOCK_KEY in server.store.keys for _, server in state.servers())


def _overdue_leases(timed: LeaseHistory) -> list[LeaseBounds]:
    """Return the leases that still exist although their guaranteed lifetime is over."""
    spans = timed.times.spans.values()
    return [span for span in spans if 0 < span.promised <= timed.now and span.expired is None]


@sometimes(
    "lease",
    source="etcd Lease API",
    needs=tracks_lease_expiry,
    reads=etcd_config_of,
    ghosts=(lease_times,),
)
def etcd_lease_expiry_not_yet_committed(config: EtcdConfig, timed: LeaseHistory) -> bool:
    """A lease's TTL has elapsed but its expiry is not committed, so a keepalive can race with
    it.
    """
    return bool(_overdue_leases(timed))


@sometimes("lease", source="etcd issue 15247", needs=tracks_lease_expiry, ghosts=(lease_times,))
def etcd_expired_lease_extended_by_new_leader(state: EtcdState, timed: LeaseHistory) -> bool:
    """A lease whose TTL elapsed under one leader has been extended by the next leader."""
    return any(
        span.due > span.unextended for span in _overdue_leases(timed)
    ) and _has_stable_leader(state)


@sometimes(
    "lease", source="Jepsen etcd 3.4.3: locks", needs=tracks_lease_expiry, ghosts=(lock_holder,)
)
def etcd_client_holds_lock_under_stable_leader(state: EtcdState, holder: str) -> bool:
    """A client believes it holds the lock, there is a stable leader, and two more requests
    remain.
    """
    return bool(holder) and state.asked + 2 <= state.config.requests and _has_stable_leader(state)


@sometimes(
    "lease", source="Jepsen etcd 3.4.3: locks", needs=tracks_lease_expiry, ghosts=(lock_holder,)
)
def etcd_lock_expired_unknown_to_holder(state: EtcdState, holder: str) -> bool:
    """A client believes it holds the lock, but the lock's key no longer exists on any server."""
    return etcd_client_holds_lock_under_stable_leader(state, holder) and not etcd_lock_held(state)
