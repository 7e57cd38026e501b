"""Leases: keys that go when nobody asks for them any more (etcd ``server/lease/lessor.go``).

Rules of this file: a key names its lease; the way back is made anew from that. A store knows no
time: a lease is over when it is revoked, and who counts the seconds is a server that leads.
"""

from __future__ import annotations

from attrs import frozen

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
from wavetank.model.sorts import Ascending, LeaseId, Revision

TTL_LEAST = 2
"""Seconds that a lease is granted for at least: one and a half election timeouts of a second."""

TTL_MOST = 9_000_000_000
"""Seconds that a lease is granted for at most (``MaxLeaseTTL``)."""


@frozen
class Lease:
    """A lease that is granted.

    ``ttl``: the seconds that it lives unless it is kept alive. ``keys``: that go with it.
    ``remaining_ttl``: the seconds that it had at its last checkpoint; 0 for none since a keepalive.
    """

    ttl: int
    keys: Ascending[str] = ()
    remaining_ttl: int = 0


Leases = FrozenMap[LeaseId, Lease]
_Done = tuple[Leases, tuple[KeyValue, ...], LeaseReply | EmptyReply | Refused]


def attached(leases: Leases, keys: FrozenMap[str, KeyValue]) -> Leases:
    """The leases of a database that was just opened, each with the keys that name it."""
    held: dict[LeaseId, list[str]] = {}
    for kv in keys.values():
        held.setdefault(kv.lease, []).append(kv.key)
    return FrozenMap({n: evolve(each, keys=tuple(held.get(n, ()))) for n, each in leases.items()})


def reattached(leases: Leases, key: str, old: LeaseId, new: LeaseId) -> Leases:
    """The leases once a key goes with ``new`` and no longer with ``old``; 0 is none."""
    if old in leases:
        left = tuple([each for each in leases[old].keys if each != key])
        leases = leases.set(old, evolve(leases[old], keys=left))
    if new in leases:
        leases = leases.set(new, evolve(leases[new], keys=tuple(sorted((*leases[new].keys, key)))))
    return leases


def _noted(leases: Leases, lease: LeaseId, remaining_ttl: int) -> Leases:
    if lease not in leases or leases[lease].remaining_ttl == remaining_ttl:
        return leases
    return leases.set(lease, evolve(leases[lease], remaining_ttl=remaining_ttl))


def answer_about_leases(
    request: LeaseRequest, revision: Revision, leases: Leases, keys: FrozenMap[str, KeyValue]
) -> _Done:
    """The leases after the request, the keys that go with it, and the answer."""
    match request:
        case LeaseGrant(ttl, lease):
            if ttl > TTL_MOST:
                return leases, (), Refused(revision, LEASE_TTL_TOO_LARGE)
            if lease in leases:
                return leases, (), Refused(revision, LEASE_EXISTS)
            granted = max(ttl, TTL_LEAST)
            reply = LeaseGrantReply(revision, lease, granted)
            return leases.set(lease, Lease(granted)), (), reply
        case LeaseRevoke(lease):
            if lease not in leases:
                return leases, (), Refused(revision, LEASE_NOT_FOUND)
            gone = tuple([keys[key] for key in leases[lease].keys])
            return leases.discard(lease), gone, LeaseRevokeReply(revision + bool(gone))
        case LeaseTimeToLive(lease, with_keys):
            if lease not in leases:
                return leases, (), LeaseTimeToLiveReply(revision, lease, -1)
            ttl = leases[lease].ttl
            held = leases[lease].keys if with_keys else ()
            return leases, (), LeaseTimeToLiveReply(revision, lease, ttl, ttl, held)
        case LeaseLeases():
            return leases, (), LeaseLeasesReply(revision, tuple(leases))
        case LeaseKeepAlive(lease):
            ttl = leases[lease].ttl if lease in leases else 0
            return _noted(leases, lease, 0), (), LeaseKeepAliveReply(revision, lease, ttl)
        case LeaseCheckpoint(lease, remaining_ttl):
            return _noted(leases, lease, remaining_ttl), (), EmptyReply()
