"""Earliest and latest expiry of etcd leases, for simulated and recorded client histories.

Times are seconds on a single clock. The earliest expiry counts from the time at which an
acknowledged grant or keepalive was requested. The latest expiry counts from the last moment at
which the lease may have been renewed, and counts only *stable* seconds, in which a leader was able
to expire it.

Source: etcd documentation, "Lease API" and "KV API guarantees".
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from attrs import frozen

from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap


@frozen
class LeaseBounds:
    """The expiry bounds of one lease.

    - ``ttl``: its TTL in seconds.
    - ``due``: the total number of stable seconds after which it must have expired.
    - ``unextended``: the value of ``due`` if new leaders did not restart the TTL.
    - ``checkpoint``: the remaining seconds from which a new leader starts counting.
    - ``promised``: the time before which it must not expire.
    - ``expired``: a time by which it had expired, or None if it has not.
    """

    ttl: int
    due: float
    unextended: float
    checkpoint: int
    promised: float = 0
    expired: float | None = None


@frozen
class LeaseTracker:
    """The expiry bounds of all leases.

    - ``slack``: the number of stable seconds by which a lease may expire late.
    - ``stable_seconds``: the seconds so far in which a leader was able to expire leases.
    - ``spans``: the bounds of each lease that no client has revoked, by lease ID.
    """

    slack: float
    stable_seconds: float = 0
    spans: FrozenMap[int, LeaseBounds] = FrozenMap()

    def granted(self, lease: int, ttl: int) -> LeaseTracker:
        """Record that the lease has been granted."""
        due = self.stable_seconds + ttl
        return evolve(self, spans=self.spans.set(lease, LeaseBounds(ttl, due, due, ttl)))

    def revoked(self, lease: int) -> LeaseTracker:
        """Record that a client has revoked the lease, which is allowed at any time."""
        return evolve(self, spans=self.spans.discard(lease))

    def perhaps_renewed(self, lease: int) -> LeaseTracker:
        """Record that a keepalive may take effect now."""
        return self._update_bounds(
            lease,
            lambda bounds: evolve(
                bounds,
                due=self.stable_seconds + bounds.ttl,
                unextended=self.stable_seconds + bounds.ttl,
                checkpoint=bounds.ttl,
            ),
        )

    def promised(self, lease: int, until: float) -> LeaseTracker:
        """Record a response that guarantees the lease until the time ``until``."""
        return self._update_bounds(
            lease, lambda bounds: evolve(bounds, promised=max(bounds.promised, until))
        )

    def checkpointed(self, lease: int, remaining: int) -> LeaseTracker:
        """Record a lease checkpoint in the log, with the ``remaining`` TTL in seconds."""
        return self._update_bounds(lease, lambda bounds: evolve(bounds, checkpoint=remaining))

    def expired(self, lease: int, by: float) -> LeaseTracker:
        """Record that the lease has expired by the time ``by``, without a client revoking it."""
        return self._update_bounds(lease, lambda bounds: evolve(bounds, expired=by))

    def after_stable_seconds(self, seconds: float) -> LeaseTracker:
        """Advance the count of stable seconds."""
        return evolve(self, stable_seconds=self.stable_seconds + seconds)

    def failed_over(self) -> LeaseTracker:
        """Record a possible leader change, which restarts each TTL from its checkpoint."""
        extended = {
            lease: evolve(bounds, due=max(bounds.due, self.stable_seconds + bounds.checkpoint))
            for lease, bounds in self.spans.items()
        }
        return evolve(self, spans=FrozenMap(extended))

    def _update_bounds(
        self, lease: int, change: Callable[[LeaseBounds], LeaseBounds]
    ) -> LeaseTracker:
        bounds = self.spans.get(lease)
        return self if bounds is None else evolve(self, spans=self.spans.set(lease, change(bounds)))

    def early(self) -> Iterator[str]:
        """Yield a message for each lease that expired too early."""
        for lease, bounds in self.spans.items():
            if bounds.expired is not None and bounds.expired < bounds.promised:
                yield (
                    f"lease {lease} expired early: it was "
                    f"gone at t={bounds.expired:.4g} s, but was "
                    f"guaranteed until t={bounds.promised:.4g} s"
                )

    def late(self, lease: int, *, whoever_leads: bool = False) -> Iterator[str]:
        """Yield a message if the lease should have expired by now but has not.

        With ``whoever_leads``, a leader change is not allowed to restart the TTL.
        """
        bounds = self.spans[lease]
        overdue = self.stable_seconds - (bounds.unextended if whoever_leads else bounds.due)
        if bounds.expired is None and overdue > self.slack:
            yield (
                f"lease {lease} (TTL {bounds.ttl} s) still "
                f"exists {overdue:.3g} s after it should have "
                "expired, counting only time without faults"
            )
