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
    - ``stable_seconds``: the number of stable seconds so far.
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
        return self._with(
            lease,
            lambda s: evolve(
                s,
                due=self.stable_seconds + s.ttl,
                unextended=self.stable_seconds + s.ttl,
                checkpoint=s.ttl,
            ),
        )

    def promised(self, lease: int, until: float) -> LeaseTracker:
        """Record a response that guarantees the lease until the time ``until``."""
        return self._with(lease, lambda span: evolve(span, promised=max(span.promised, until)))

    def checkpointed(self, lease: int, remaining: int) -> LeaseTracker:
        """Record a lease checkpoint in the log, with the ``remaining`` TTL in seconds."""
        return self._with(lease, lambda span: evolve(span, checkpoint=remaining))

    def expired(self, lease: int, by: float) -> LeaseTracker:
        """Record that the lease has expired by the time ``by``, without a client revoking it."""
        return self._with(lease, lambda span: evolve(span, expired=by))

    def after_stable_seconds(self, seconds: float) -> LeaseTracker:
        """Advance the count of stable seconds."""
        return evolve(self, stable_seconds=self.stable_seconds + seconds)

    def failed_over(self) -> LeaseTracker:
        """Record a possible leader change, which restarts each TTL from its checkpoint."""
        spans = {
            n: evolve(s, due=max(s.due, self.stable_seconds + s.checkpoint))
            for n, s in self.spans.items()
        }
        return evolve(self, spans=FrozenMap(spans))

    def _with(self, lease: int, change: Callable[[LeaseBounds], LeaseBounds]) -> LeaseTracker:
        span = self.spans.get(lease)
        return self if span is None else evolve(self, spans=self.spans.set(lease, change(span)))

    def early(self) -> Iterator[str]:
        """Yield a message for each lease that expired too early."""
        for lease, span in self.spans.items():
            if span.expired is not None and span.expired < span.promised:
                yield (
                    f"lease {lease} expired early: it was gone at t={span.expired:.4g} s, but was "
                    f"guaranteed until t={span.promised:.4g} s"
                )

    def late(self, lease: int, *, whoever_leads: bool = False) -> Iterator[str]:
        """Yield a message if the lease should have expired by now but has not."""
        span = self.spans[lease]
        over = self.stable_seconds - (span.unextended if whoever_leads else span.due)
        if span.expired is None and over > self.slack:
            yield (
                f"lease {lease} (TTL {span.ttl} s) still exists {over:.3g} s after it should have "
                "expired, counting only time without faults"
            )
