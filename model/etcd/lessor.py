"""Who counts the seconds of leases: the leader alone, in memory (etcd ``server/lease/lessor.go``).

Rules of this file: a lessor deletes nothing. It proposes to revoke what has expired, and to note
how long a lease has left (a *checkpoint*); a new leader knows only what went through the log.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.etcd.lease_requests import LeaseCheckpoint, LeaseRevoke
from wavetank.model.etcd.leases import Lease, Leases
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.node import Node, Role
from wavetank.model.sorts import LeaseId

FAILOVER_EXTENSION = 1
"""Seconds that a new leader adds to every lease: one election timeout."""


@frozen
class Countdown:
    """``left``: seconds that a lease has. ``noted``: those last told to the log, 0: its end."""

    left: int
    noted: int


Lessor = FrozenMap[LeaseId, Countdown]
"""What the primary lessor counts."""


def is_primary(node: Node, was_primary: bool) -> bool:
    """Whether a member counts: it leads, and has applied all that earlier leaders have left.

    One that was deposed must not, for what it proposes is passed on (etcd issue 15247).
    """
    return node.role is Role.LEADER and node.log.term_at(node.applied) == node.term


def following(lessor: Lessor | None, node: Node, leases: Leases) -> Lessor | None:
    """The lessor of a member with this node and these leases; None where it is not the primary."""
    if not is_primary(node, lessor is not None):
        return None
    if lessor is None:
        return FrozenMap({n: _begun(lease, FAILOVER_EXTENSION) for n, lease in leases.items()})
    if tuple(lessor) == tuple(leases):
        return lessor
    return FrozenMap({n: lessor.get(n) or _begun(lease, 0) for n, lease in leases.items()})


def _begun(lease: Lease, extension: int) -> Countdown:
    seconds = lease.remaining_ttl or lease.ttl
    return Countdown(seconds + extension, seconds)


def a_second_later(lessor: Lessor) -> Lessor:
    """Every lease has a second less."""
    return FrozenMap({n: evolve(each, left=max(each.left - 1, 0)) for n, each in lessor.items()})


def due(lessor: Lessor, checkpoint_interval: int) -> LeaseRevoke | LeaseCheckpoint | None:
    """What the lessor has to propose next; None for nothing. The interval is 0 for never."""
    for lease, each in lessor.items():
        if each.noted and not each.left:
            return LeaseRevoke(lease)
        if 0 < checkpoint_interval <= each.noted - each.left:
            return LeaseCheckpoint(lease, each.left)
    return None
