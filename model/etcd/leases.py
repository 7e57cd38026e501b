"""Leases in the store, and the keys attached to them (etcd ``server/lease/lessor.go``).

Each key records its lease, and the index from lease to keys is rebuilt from that. The store has no
clock: a lease ends only when it is revoked, and the leader tracks expiry.
"""

from __future__ import annotations

from wavetank.model.etcd.errors import LEASE_EXISTS, LEASE_NOT_FOUND, LEASE_TTL_TOO_LARGE
from wavetank.model.etcd.lease_requests import (
    LeaseCheckpoint,
    LeaseGrant,
    LeaseGrantReply,
    LeaseKeepAlive,
    LeaseKeepAliveReply,
    LeaseLeases,
    LeaseLeasesReply,
    LeaseReply,
    LeaseRequest,
    LeaseRevoke,
    LeaseRevokeReply,
    LeaseTimeToLive,
    LeaseTimeToLiveReply,
)
from wavetank.model.etcd.maintenance_requests import EmptyReply
from wavetank.model.etcd.requests import KeyValue, Refused
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.grouping import group_pairs
from wavetank.model.semantic_types import Ascending, LeaseId, Revision
from wavetank.model.values import frozen

MIN_LEASE_TTL = 2
"""Minimum lease TTL in seconds: one and a half election timeouts of one second, rounded up."""

MAX_LEASE_TTL = 9_000_000_000
"""Maximum lease TTL in seconds (``MaxLeaseTTL``)."""


@frozen
class Lease:
    """A granted lease.

    - ``ttl``: its lifetime in seconds unless it is kept alive.
    - ``keys``: the attached keys.
    - ``remaining_ttl``: the seconds left at its last checkpoint; 0 if there has been no checkpoint
      since the last keepalive.
    """

    ttl: int
    keys: Ascending[str] = ()
    remaining_ttl: int = 0


Leases = FrozenMap[LeaseId, Lease]
_LeaseResult = tuple[Leases, tuple[KeyValue, ...], LeaseReply | EmptyReply | Refused]


def reattach_all_keys(leases: Leases, keys: FrozenMap[str, KeyValue]) -> Leases:
    """Rebuild each lease's list of keys from the keys of a newly opened database."""
    held = group_pairs((kv.lease, kv.key) for kv in keys.values())
    return FrozenMap({n: evolve(each, keys=tuple(held.get(n, ()))) for n, each in leases.items()})


def move_key_to_lease(leases: Leases, key: str, old: LeaseId, new: LeaseId) -> Leases:
    """Move ``key`` from the lease ``old`` to the lease ``new``; 0 means no lease."""
    if old in leases:
        remaining_keys = tuple([each for each in leases[old].keys if each != key])
        leases = leases.set(old, evolve(leases[old], keys=remaining_keys))
    if new in leases:
        leases = leases.set(new, evolve(leases[new], keys=tuple(sorted((*leases[new].keys, key)))))
    return leases


def _checkpoint_lease(leases: Leases, lease: LeaseId, remaining_ttl: int) -> Leases:
    if lease not in leases or leases[lease].remaining_ttl == remaining_ttl:
        return leases
    return leases.set(lease, evolve(leases[lease], remaining_ttl=remaining_ttl))


def apply_lease_request(
    request: LeaseRequest, revision: Revision, leases: Leases, keys: FrozenMap[str, KeyValue]
) -> _LeaseResult:
    """Execute a lease request. Return the new leases, the keys to delete and the response."""
    match request:
        case LeaseGrant(ttl, lease):
            if ttl > MAX_LEASE_TTL:
                return leases, (), Refused(revision, LEASE_TTL_TOO_LARGE)
            if lease in leases:
                return leases, (), Refused(revision, LEASE_EXISTS)
            granted_ttl = max(ttl, MIN_LEASE_TTL)
            reply = LeaseGrantReply(revision, lease, granted_ttl)
            return leases.set(lease, Lease(granted_ttl)), (), reply
        case LeaseRevoke(lease):
            if lease not in leases:
                return leases, (), Refused(revision, LEASE_NOT_FOUND)
            deleted = tuple([keys[key] for key in leases[lease].keys])
            return leases.discard(lease), deleted, LeaseRevokeReply(revision + bool(deleted))
        case LeaseTimeToLive(lease, with_keys):
            if lease not in leases:
                return leases, (), LeaseTimeToLiveReply(revision, lease, -1)
            ttl = leases[lease].ttl
            attached_keys = leases[lease].keys if with_keys else ()
            return leases, (), LeaseTimeToLiveReply(revision, lease, ttl, ttl, attached_keys)
        case LeaseLeases():
            return leases, (), LeaseLeasesReply(revision, tuple(leases))
        case LeaseKeepAlive(lease):
            ttl = leases[lease].ttl if lease in leases else 0
            return (
                _checkpoint_lease(leases, lease, 0),
                (),
                LeaseKeepAliveReply(revision, lease, ttl),
            )
        case LeaseCheckpoint(lease, remaining_ttl):
            return _checkpoint_lease(leases, lease, remaining_ttl), (), EmptyReply()
