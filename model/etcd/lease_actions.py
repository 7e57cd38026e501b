"""Lease actions and their rules: the passage of time, lease expiry, and client locks.

All clocks run at the same rate, and time does not advance while a lessor has something to propose.
A client knows its lease and lock only from the responses it has kept, so it does not learn that
they have expired.
"""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.etcd.call import ITSELF, Call
from wavetank.model.etcd.client import Client
from wavetank.model.etcd.client_actions import KEPT_CALL, Ask, cannot_ask, send_next
from wavetank.model.etcd.cluster import EtcdWorld, react
from wavetank.model.etcd.lease_requests import (
    LeaseGrant,
    LeaseGrantReply,
    LeaseKeepAlive,
    LeaseRevoke,
    LeaseTimeToLive,
)
from wavetank.model.etcd.lessor import Countdown, a_second_later, due
from wavetank.model.etcd.observed import SecondPassed
from wavetank.model.etcd.raft_adapter import hosting, proposing
from wavetank.model.etcd.requests import Compare, Put, Request, Txn, TxnReply
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.semantic_types import LeaseId, MemberId, Revision
from wavetank.model.values import frozen

Moved = Transition[EtcdWorld]

LOCK = "lock"
"""The lock key. The client that created it holds the lock."""

USES = ("a lease", "a keepalive", "the lock", "a fenced write", "its time to live", "its end")
"""The operations that a client can perform with its own lease."""

_DESCRIPTIONS = {
    "a lease": "a LeaseGrant",
    "a keepalive": "a LeaseKeepAlive",
    "the lock": "a Txn that acquires the lock with its lease",
    "a fenced write": "a put that is fenced by its lock",
    "its time to live": "a LeaseTimeToLive",
    "its end": "a LeaseRevoke",
}
"""How counterexample steps describe each of ``USES``, whose names are stored in traces."""


@frozen
class PassSecond(Action):
    """One second passes for every lease."""

    def sentence(self) -> str:
        return "1 second passes"


@frozen
class RunLessor(Action):
    """The lessor of ``server`` proposes a lease revocation or checkpoint that is due."""

    server: MemberId

    def sentence(self) -> str:
        return f"the lessor of server {self.server} proposes a lease expiry or checkpoint"


@frozen
class UseLease(Ask):
    """A client requests a lease, or uses the one it has. ``use`` is one of ``USES``."""

    use: str

    def _request(self) -> str:
        return _DESCRIPTIONS.get(self.use, self.use)


def _cannot_pass(world: EtcdWorld, action: PassSecond) -> str | None:
    if not any(server.store.leases for _, server in world.servers()):
        return "no lease exists"
    busy = any(_cannot_run(world, RunLessor(each)) is None for each in world.group.ids)
    return "a lease expiry or checkpoint is due first" if busy else None


def _pass(world: EtcdWorld, action: PassSecond) -> Moved:
    for server_id, server in world.servers():
        if server.lessor:
            world = world.with_server(
                server_id, evolve(server, lessor=a_second_later(server.lessor))
            )
    return Transition(world, (SecondPassed(),))


def _cannot_run(world: EtcdWorld, action: RunLessor) -> str | None:
    server = world.server(action.server)
    if server is None or server.lessor is None:
        return f"server {action.server} is not the primary lessor"
    if world.group.running(action.server).transferee:
        return f"server {action.server} is transferring leadership"
    return (
        None
        if due(server.lessor, world.config.servers.checkpoint_interval)
        else "no lease expiry or checkpoint is due"
    )


def _run(world: EtcdWorld, action: RunLessor) -> Moved:
    server = world.server(action.server)
    assert server is not None
    assert server.lessor is not None
    request = due(server.lessor, world.config.servers.checkpoint_interval)
    assert request is not None
    left = server.lessor[request.id].left
    server = evolve(server, lessor=server.lessor.set(request.id, Countdown(left, left)))
    call = Call(f"{'checkpoint' if left else 'expiry'} of lease {request.id}", ITSELF, request)
    return react(world, proposing(hosting(world.group, server), server.id, call))


def _held(client: Client) -> tuple[LeaseId, Revision]:
    """Return the client's newest lease and the revision at which it last got the lock, or 0s."""
    kept = [reply for call_id, reply in client.answers.items() if call_id.startswith(KEPT_CALL)]
    leases = [reply.id for reply in kept if isinstance(reply, LeaseGrantReply)]
    locks = [reply.revision for reply in kept if isinstance(reply, TxnReply) and reply.succeeded]
    return max(leases, default=0), max(locks, default=0)


def _cannot_use(world: EtcdWorld, action: UseLease) -> str | None:
    lease, token = _held(world.clients[action.client])
    if action.use != "a lease" and not lease:
        return f"{action.client} has no lease"
    if action.use == "a fenced write" and not token:
        return f"{action.client} has never held the lock"
    return cannot_ask(world, action)


def _use(world: EtcdWorld, action: UseLease) -> Moved:
    lease, token = _held(world.clients[action.client])
    write = Put(world.config.keys[0], f"v{world.asked + 1}")
    requests: Mapping[str, Request] = {
        "a lease": LeaseGrant(world.config.lease_ttl, 0),
        "a keepalive": LeaseKeepAlive(lease),
        "the lock": Txn((Compare(LOCK, "create_revision", 0),), (Put(LOCK, action.client, lease),)),
        "a fenced write": Txn((Compare(LOCK, "create_revision", token),), (write,)),
        "its time to live": LeaseTimeToLive(lease, keys=True),
        "its end": LeaseRevoke(lease),
    }
    return send_next(
        world, action, requests[action.use], is_kept=action.use in ("a lease", "the lock")
    )


def counts_leases(world: EtcdWorld) -> bool:
    """Return whether time passes for leases in this configuration."""
    return world.config.servers.counts_leases


LEASE_RULES: tuple[Rule[EtcdWorld], ...] = (
    Rule(PassSecond, _pass, why_not=_cannot_pass, weight=5, allowed=counts_leases),
    Rule(
        RunLessor,
        _run,
        lambda world: (world.group.ids,),
        _cannot_run,
        weight=24,
        allowed=counts_leases,
    ),
    Rule(
        UseLease,
        _use,
        lambda world: (tuple(world.clients), world.group.ids, USES),
        _cannot_use,
        weight=240,
        allowed=counts_leases,
    ),
)
"""The lease rules, enabled only if the servers track lease expiry."""
