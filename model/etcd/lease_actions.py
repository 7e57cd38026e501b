"""Lease actions and their rules: the passage of time, lease expiry, and client locks.

All clocks run at the same rate, and time does not advance while a lessor has something to propose.
A client knows its lease and lock only from the responses it has kept, so it does not learn that
they have expired.
"""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.etcd.call import INTERNAL_CLIENT_NAME, InFlightCall
from wavetank.model.etcd.client import EtcdClientState
from wavetank.model.etcd.client_actions import (
    RETAINED_CALL_PREFIX,
    Ask,
    send_next_call,
    why_not_send_request,
)
from wavetank.model.etcd.cluster import EtcdState, EtcdTransition, apply_raft_transition
from wavetank.model.etcd.lease_requests import (
    LeaseGrant,
    LeaseGrantReply,
    LeaseKeepAlive,
    LeaseRevoke,
    LeaseTimeToLive,
)
from wavetank.model.etcd.lessor import (
    LeaseTimer,
    next_lessor_request,
    seconds_until_due,
    tick_lease_timers,
)
from wavetank.model.etcd.observed import SecondPassed
from wavetank.model.etcd.raft_adapter import propose_call, with_server_state
from wavetank.model.etcd.requests import Compare, Put, Request, Txn, TxnReply
from wavetank.model.etcd.subjects import OfServer
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.semantic_types import LeaseId, Revision
from wavetank.model.values import frozen

LOCK_KEY = "lock"
"""The lock key. The client that created it holds the lock."""

LEASE_OPERATIONS = (
    "a lease",
    "a keepalive",
    "the lock",
    "a fenced write",
    "its time to live",
    "its end",
)
"""The operations that a client can perform with its own lease."""

_OPERATION_DESCRIPTIONS = {
    "a lease": "a LeaseGrant",
    "a keepalive": "a LeaseKeepAlive",
    "the lock": "a Txn that acquires the lock with its lease",
    "a fenced write": "a put that is fenced by its lock",
    "its time to live": "a LeaseTimeToLive",
    "its end": "a LeaseRevoke",
}
"""How counterexample steps describe each of ``LEASE_OPERATIONS``, whose names traces store."""


@frozen
class PassSecond(Action):
    """One second passes for every lease."""

    def sentence(self) -> str:
        return "1 second passes"


@frozen
class PassPartOfSecond(Action):
    """One second passes, but not for the ``leases`` whose time began within it.

    Timers count whole seconds, and a lease must not end early. So it ends up to a second late.
    """

    CEDES_NAME = True

    leases: tuple[int, ...]

    def sentence(self) -> str:
        return f"1 second passes, within which lease {', '.join(map(str, self.leases))} began"


@frozen
class PassSeconds(Action):
    """Several ``seconds`` pass for every lease. No expiry or checkpoint is due before their end."""

    CEDES_NAME = True

    seconds: int

    def sentence(self) -> str:
        return f"{self.seconds} seconds pass"


@frozen
class RunLessor(OfServer):
    """The lessor of ``server`` proposes a lease revocation or checkpoint that is due."""

    def sentence(self) -> str:
        return f"the lessor of server {self.server} proposes a lease expiry or checkpoint"


@frozen
class UseLease(Ask):
    """A client requests a lease, or uses the one it has. ``use`` is one of ``LEASE_OPERATIONS``."""

    use: str

    def _request(self) -> str:
        return _OPERATION_DESCRIPTIONS.get(self.use, self.use)


def _has_leases(state: EtcdState) -> bool:
    return any(server.store.leases for _, server in state.servers())


def seconds_until_lessor_acts(state: EtcdState) -> int | None:
    """Return the seconds until the next expiry or checkpoint, or None if no timer is running."""
    if not tracks_lease_expiry(state):
        return None
    interval = state.config.servers.checkpoint_interval
    timers = (each for _, server in state.servers() for each in (server.lessor or {}).values())
    delays = (seconds_until_due(each, interval) for each in timers)
    return min((each for each in delays if each is not None), default=None)


def _why_not_pass_seconds(state: EtcdState, action: PassSeconds) -> str | None:
    due = seconds_until_lessor_acts(state)
    if due is None:
        return "no lease is counting down"
    if action.seconds < 1:
        return "at least one second must pass"
    return "a lease expiry or checkpoint is due first" if due < action.seconds else None


def _why_not_pass_second(state: EtcdState, action: PassSecond | PassPartOfSecond) -> str | None:
    if not _has_leases(state):
        return "no lease exists"
    lessor_has_work = any(
        _why_not_run_lessor(state, RunLessor(each)) is None for each in state.group.ids
    )
    return "a lease expiry or checkpoint is due first" if lessor_has_work else None


def count_down(state: EtcdState, seconds: int = 1, spared: tuple[int, ...] = ()) -> EtcdTransition:
    """Let time pass for every lease but the ``spared`` ones."""
    for server_id, server in state.servers():
        if server.lessor:
            lessor = tick_lease_timers(server.lessor, seconds, spared)
            state = state.with_server(server_id, evolve(server, lessor=lessor))
    return Transition(state, (SecondPassed(seconds),))


def _why_not_run_lessor(state: EtcdState, action: RunLessor) -> str | None:
    server = state.server(action.server)
    if server is None or server.lessor is None:
        return f"server {action.server} is not the primary lessor"
    if state.group.running(action.server).transferee:
        return f"server {action.server} is transferring leadership"
    return (
        None
        if next_lessor_request(server.lessor, state.config.servers.checkpoint_interval)
        else "no lease expiry or checkpoint is due"
    )


def _run_lessor(state: EtcdState, action: RunLessor) -> EtcdTransition:
    server = state.running_server(action.server)
    assert server.lessor is not None
    request = next_lessor_request(server.lessor, state.config.servers.checkpoint_interval)
    assert request is not None
    seconds_left = server.lessor[request.id].left
    # Record the proposed value, so that the same request is not proposed again.
    server = evolve(
        server, lessor=server.lessor.set(request.id, LeaseTimer(seconds_left, seconds_left))
    )
    call = InFlightCall(
        f"{'checkpoint' if seconds_left else 'expiry'} of lease {request.id}",
        INTERNAL_CLIENT_NAME,
        request,
    )
    return apply_raft_transition(
        state, propose_call(with_server_state(state.group, server), server.id, call)
    )


def _lease_and_fencing_token(client: EtcdClientState) -> tuple[LeaseId, Revision]:
    """Return the client's newest lease and the revision at which it last got the lock, or 0s."""
    kept = [
        reply
        for call_id, reply in client.answers.items()
        if call_id.startswith(RETAINED_CALL_PREFIX)
    ]
    leases = [reply.id for reply in kept if isinstance(reply, LeaseGrantReply)]
    locks = [reply.revision for reply in kept if isinstance(reply, TxnReply) and reply.succeeded]
    return max(leases, default=0), max(locks, default=0)


def _why_not_use_lease(state: EtcdState, action: UseLease) -> str | None:
    lease, token = _lease_and_fencing_token(state.clients[action.client])
    if action.use != "a lease" and not lease:
        return f"{action.client} has no lease"
    if action.use == "a fenced write" and not token:
        return f"{action.client} has never held the lock"
    return why_not_send_request(state, action)


def _use_lease(state: EtcdState, action: UseLease) -> EtcdTransition:
    lease, token = _lease_and_fencing_token(state.clients[action.client])
    write = Put(state.config.keys[0], f"v{state.asked + 1}")
    requests: Mapping[str, Request] = {
        "a lease": LeaseGrant(state.config.lease_ttl, 0),
        "a keepalive": LeaseKeepAlive(lease),
        "the lock": Txn(
            (Compare(LOCK_KEY, "create_revision", 0),), (Put(LOCK_KEY, action.client, lease),)
        ),
        "a fenced write": Txn((Compare(LOCK_KEY, "create_revision", token),), (write,)),
        "its time to live": LeaseTimeToLive(lease, keys=True),
        "its end": LeaseRevoke(lease),
    }
    return send_next_call(
        state, action, requests[action.use], is_kept=action.use in ("a lease", "the lock")
    )


def tracks_lease_expiry(state: EtcdState) -> bool:
    """Return whether time passes for leases in this configuration."""
    return state.config.servers.counts_leases


LEASE_RULES: tuple[Rule[EtcdState], ...] = (
    Rule(
        PassSecond,
        lambda state, action: count_down(state),
        why_not=_why_not_pass_second,
        weight=5,
        allowed=tracks_lease_expiry,
    ),
    Rule(
        RunLessor,
        _run_lessor,
        lambda state: (state.group.ids,),
        _why_not_run_lessor,
        weight=24,
        allowed=tracks_lease_expiry,
    ),
    Rule(
        UseLease,
        _use_lease,
        lambda state: (tuple(state.clients), state.group.ids, LEASE_OPERATIONS),
        _why_not_use_lease,
        weight=240,
        allowed=tracks_lease_expiry,
    ),
)
"""The lease rules, enabled only if the servers track lease expiry."""

WAIT_RULES: tuple[Rule[EtcdState], ...] = (
    Rule(
        PassPartOfSecond,
        lambda state, action: count_down(state, spared=action.leases),
        lambda state: ((),),
        _why_not_pass_second,
        allowed=lambda state: state.config.own_clients and _has_leases(state),
    ),
    Rule(
        PassSeconds,
        lambda state, action: count_down(state, action.seconds),
        lambda state: ((),),
        _why_not_pass_seconds,
        allowed=lambda state: tracks_lease_expiry(state) and _has_leases(state),
    ),
)
"""Only the waits of a test take them. No initial state allows them, so no draw does."""
