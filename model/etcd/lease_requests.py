"""What etcd is asked about leases, and what it answers (etcd ``api/etcdserverpb/rpc.proto``).

Rules of this file: times are whole seconds, as in the API. Who counts them is in ``lessor.py``.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.sorts import LeaseId, Revision


@frozen(cache_hash=True)
class LeaseGrant:
    """Grant a lease.

    ``ttl``: for how many seconds, unless it is kept alive. ``id``: what it is called; the server
    that is asked chooses one for 0.
    """

    ttl: int
    id: LeaseId

    def sentence(self) -> str:
        """``grant lease 7 for 60 s``."""
        return f"grant lease {self.id} for {self.ttl} s"


@frozen(cache_hash=True)
class LeaseRevoke:
    """End the lease ``id``: its keys are deleted, at one revision."""

    id: LeaseId

    def sentence(self) -> str:
        """``revoke lease 7``."""
        return f"revoke lease {self.id}"


@frozen(cache_hash=True)
class LeaseTimeToLive:
    """How long the lease ``id`` has yet to live; ``keys``: and which keys go with it."""

    id: LeaseId
    keys: bool = False

    def sentence(self) -> str:
        """``ask after lease 7``."""
        return f"ask after lease {self.id}"


@frozen(cache_hash=True)
class LeaseLeases:
    """Which leases there are."""

    def sentence(self) -> str:
        """``list the leases``."""
        return "list the leases"


@frozen(cache_hash=True)
class LeaseKeepAlive:
    """The lease ``id`` is to live for all its time again."""

    id: LeaseId

    def sentence(self) -> str:
        """``keep lease 7 alive``."""
        return f"keep lease {self.id} alive"


@frozen(cache_hash=True)
class LeaseCheckpoint:
    """The lease ``id`` has ``remaining_ttl`` seconds left; only a leader asks this."""

    id: LeaseId
    remaining_ttl: int

    def sentence(self) -> str:
        """``note that lease 7 has 3 s left``."""
        return f"note that lease {self.id} has {self.remaining_ttl} s left"


LeaseRequest = (
    LeaseCheckpoint | LeaseGrant | LeaseRevoke | LeaseTimeToLive | LeaseLeases | LeaseKeepAlive
)
"""Everything that can be asked about leases."""


@frozen
class LeaseGrantReply:
    """The lease ``id`` is granted for ``ttl`` seconds; ``revision`` is the store's."""

    revision: Revision
    id: LeaseId
    ttl: int


@frozen
class LeaseRevokeReply:
    """The lease is over; ``revision``: the store's, later by one if keys went with it."""

    revision: Revision


@frozen
class LeaseTimeToLiveReply:
    """How a lease stands.

    ``revision``: the store's. ``id``: the lease. ``ttl``: seconds that it has left; -1 where there
    is no such lease. ``granted_ttl``: those it was granted for. ``keys``: that go with it,
    ascending, where that was asked for.
    """

    revision: Revision
    id: LeaseId
    ttl: int
    granted_ttl: int = 0
    keys: tuple[str, ...] = ()


@frozen
class LeaseLeasesReply:
    """The ``leases`` that there are, ascending; ``revision`` is the store's."""

    revision: Revision
    leases: tuple[LeaseId, ...] = ()


@frozen
class LeaseKeepAliveReply:
    """The lease ``id`` has ``ttl`` seconds again; 0 where there is no such lease.

    ``revision``: the store's.
    """

    revision: Revision
    id: LeaseId
    ttl: int


LeaseReply = (
    LeaseGrantReply
    | LeaseRevokeReply
    | LeaseTimeToLiveReply
    | LeaseLeasesReply
    | LeaseKeepAliveReply
)
"""The answer to a request about leases."""
