"""Requests and responses of etcd's Lease API (etcd ``api/etcdserverpb/rpc.proto``).

Times are whole seconds, as in the API. ``lessor.py`` tracks expiry.
"""

from __future__ import annotations

from wavetank.model.etcd.replies import ReplyHeader
from wavetank.model.semantic_types import LeaseId
from wavetank.model.values import frozen


@frozen(cache_hash=True)
class LeaseGrant:
    """Request to grant a lease.

    ``ttl``: the lease's lifetime in seconds unless it is kept alive. ``id``: the lease id; if 0,
    the server that receives the request assigns one.
    """

    ttl: int
    id: LeaseId

    def sentence(self) -> str:
        """Describe the request, for example ``grant lease 7 with TTL 60 s``."""
        lease = f"lease {self.id}" if self.id else "a lease"
        return f"grant {lease} with TTL {self.ttl} s"


@frozen
class OfLease:
    """A request about the existing lease ``id``."""

    id: LeaseId


@frozen(cache_hash=True)
class LeaseRevoke(OfLease):
    """Request to revoke the lease ``id``, which deletes its keys in a single revision."""

    def sentence(self) -> str:
        """Describe the request, for example ``revoke lease 7``."""
        return f"revoke lease {self.id}"


@frozen(cache_hash=True)
class LeaseTimeToLive(OfLease):
    """Request for the remaining TTL of the lease ``id`` and, if ``keys`` is set, its keys."""

    keys: bool = False

    def sentence(self) -> str:
        """Describe the request, for example ``get the TTL of lease 7``."""
        return f"get the TTL of lease {self.id}"


@frozen(cache_hash=True)
class LeaseLeases:
    """Request to list all leases."""

    def sentence(self) -> str:
        """Describe the request: ``list the leases``."""
        return "list the leases"


@frozen(cache_hash=True)
class LeaseKeepAlive(OfLease):
    """Request to renew the lease ``id`` for its full TTL."""

    def sentence(self) -> str:
        """Describe the request, for example ``keep lease 7 alive``."""
        return f"keep lease {self.id} alive"


@frozen(cache_hash=True)
class LeaseCheckpoint(OfLease):
    """A leader's request to record that the lease ``id`` has ``remaining_ttl`` seconds left."""

    remaining_ttl: int

    def sentence(self) -> str:
        """Describe the request, for example ``checkpoint lease 7 with remaining TTL 3 s``."""
        return f"checkpoint lease {self.id} with remaining TTL {self.remaining_ttl} s"


LeaseRequest = (
    LeaseCheckpoint | LeaseGrant | LeaseRevoke | LeaseTimeToLive | LeaseLeases | LeaseKeepAlive
)
"""Any request of the Lease API."""


@frozen
class LeaseStatusReply(ReplyHeader):
    """A response with the ``ttl`` of the lease ``id``, in seconds."""

    id: LeaseId
    ttl: int


@frozen
class LeaseGrantReply(LeaseStatusReply):
    """Response: the lease ``id`` was granted for ``ttl`` seconds, at store ``revision``."""


@frozen
class LeaseRevokeReply(ReplyHeader):
    """Response to a revoke. ``revision``: the store's revision, one higher if keys were deleted."""


@frozen
class LeaseTimeToLiveReply(LeaseStatusReply):
    """Response with the status of a lease.

    - ``revision``: the store's revision.
    - ``id``: the lease id.
    - ``ttl``: the remaining seconds, or -1 if the lease does not exist.
    - ``granted_ttl``: the TTL in seconds with which it was granted.
    - ``keys``: the attached keys, sorted, if they were requested.
    """

    granted_ttl: int = 0
    keys: tuple[str, ...] = ()


@frozen
class LeaseLeasesReply(ReplyHeader):
    """Response with the ids of all ``leases``, sorted, at store ``revision``."""

    leases: tuple[LeaseId, ...] = ()


@frozen
class LeaseKeepAliveReply(LeaseStatusReply):
    """Response to a keepalive for the lease ``id``.

    ``ttl``: the renewed TTL in seconds, or 0 if the lease does not exist. ``revision``: the store's
    revision.
    """


LeaseReply = (
    LeaseGrantReply
    | LeaseRevokeReply
    | LeaseTimeToLiveReply
    | LeaseLeasesReply
    | LeaseKeepAliveReply
)
"""Any response of the Lease API."""
