"""The lessor: in-memory tracking of lease expiry on the leader (etcd ``server/lease/lessor.go``).

The lessor deletes nothing itself. It proposes the revocation of expired leases, and *checkpoints*
of a lease's remaining TTL. A new leader knows only what was written to the log.
"""

from __future__ import annotations

from wavetank.model.etcd.lease_requests import LeaseCheckpoint, LeaseRevoke
from wavetank.model.etcd.leases import Lease, Leases
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.node import Node, Role
from wavetank.model.semantic_types import LeaseId
from wavetank.model.values import frozen

FAILOVER_EXTENSION_SECONDS = 1
"""Seconds by which a new leader extends every lease: one election timeout."""


@frozen
class LeaseTimer:
    """The expiry timer of one lease.

    ``left``: the remaining seconds. ``noted``: the remaining seconds last written to the log; 0
    once the revocation has been proposed.
    """

    left: int
    noted: int


Lessor = FrozenMap[LeaseId, LeaseTimer]
"""The primary lessor's timers, by lease id."""


def is_primary(node: Node, was_primary: bool) -> bool:
    """Return whether a member is the primary lessor.

    It must be the leader and have applied all entries of earlier terms. A deposed leader must not
    be primary, because its proposals are forwarded (etcd issue 15247).
    """
    return node.role is Role.LEADER and node.log.term_at(node.applied) == node.term


def sync_lessor(lessor: Lessor | None, node: Node, leases: Leases) -> Lessor | None:
    """Return the lessor updated for ``node`` and ``leases``, or None if it is not the primary."""
    if not is_primary(node, lessor is not None):
        return None
    if lessor is None:
        return FrozenMap(
            {
                lease_id: _start_lease_timer(lease, FAILOVER_EXTENSION_SECONDS)
                for lease_id, lease in leases.items()
            }
        )
    if tuple(lessor) == tuple(leases):
        return lessor
    return FrozenMap(
        {
            lease_id: lessor.get(lease_id) or _start_lease_timer(lease, 0)
            for lease_id, lease in leases.items()
        }
    )


def _start_lease_timer(lease: Lease, extension: int) -> LeaseTimer:
    seconds = lease.remaining_ttl or lease.ttl
    return LeaseTimer(seconds + extension, seconds)


def tick_lease_timers(lessor: Lessor, seconds: int, spared: tuple[int, ...] = ()) -> Lessor:
    """Return the lessor with ``seconds`` taken off every lease but the ``spared`` ones."""
    return FrozenMap(
        {
            lease: timer if lease in spared else evolve(timer, left=max(timer.left - seconds, 0))
            for lease, timer in lessor.items()
        }
    )


def seconds_until_due(timer: LeaseTimer, checkpoint_interval: int) -> int | None:
    """Return the seconds until a lease's revocation or checkpoint is due, or None if neither is."""
    if not timer.noted:
        return None
    left_when_due = max(timer.noted - checkpoint_interval, 0) if checkpoint_interval > 0 else 0
    return max(timer.left - left_when_due, 0)


def next_lessor_request(
    lessor: Lessor, checkpoint_interval: int
) -> LeaseRevoke | LeaseCheckpoint | None:
    """Return the lessor's next request to propose, or None. An interval of 0 disables
    checkpoints.
    """
    for lease, each in lessor.items():
        if seconds_until_due(each, checkpoint_interval) == 0:
            return LeaseCheckpoint(lease, each.left) if each.left else LeaseRevoke(lease)
    return None
