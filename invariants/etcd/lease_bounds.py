"""From when to when a lease may end, by what its client was told: for modelled and live histories.

Rules of this file: times are seconds on one clock. *Not early* counts from when a grant or a
keepalive that was answered was asked for. *Not late* counts only *calm* seconds, in which a leader
could have ended the lease, from the last moment at which it may have been renewed.
Source: etcd documentation, "Lease API" and "KV API guarantees".
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from attrs import frozen

from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap


@frozen
class LeaseBounds:
    """What is known of one lease of ``ttl`` seconds.

    ``promised``: it does not expire before then. ``expired``: it had by then; None: not yet.
    ``due``: it does once so many calm seconds have passed in all. ``unextended``: the same if new
    leaders did not count anew. ``checkpoint``: the seconds that they begin with.
    """

    ttl: int
    due: float
    unextended: float
    checkpoint: int
    promised: float = 0
    expired: float | None = None


@frozen
class LeaseTracker:
    """The ``spans`` of the leases that no client has revoked, and the ``calm`` seconds so far.

    ``slack``: calm seconds by which a lease may be late.
    """

    slack: float
    calm: float = 0
    spans: FrozenMap[int, LeaseBounds] = FrozenMap()

    def granted(self, lease: int, ttl: int) -> LeaseTracker:
        """There is such a lease by now."""
        due = self.calm + ttl
        return evolve(self, spans=self.spans.set(lease, LeaseBounds(ttl, due, due, ttl)))

    def revoked(self, lease: int) -> LeaseTracker:
        """A client has ended it, which it may at any time."""
        return evolve(self, spans=self.spans.discard(lease))

    def perhaps_renewed(self, lease: int) -> LeaseTracker:
        """A keepalive may take effect now."""
        return self._with(
            lease,
            lambda s: evolve(
                s, due=self.calm + s.ttl, unextended=self.calm + s.ttl, checkpoint=s.ttl
            ),
        )

    def promised(self, lease: int, until: float) -> LeaseTracker:
        """A client was told that it lives until then."""
        return self._with(lease, lambda span: evolve(span, promised=max(span.promised, until)))

    def checkpointed(self, lease: int, remaining: int) -> LeaseTracker:
        """The log says how long it has left."""
        return self._with(lease, lambda span: evolve(span, checkpoint=remaining))

    def expired(self, lease: int, by: float) -> LeaseTracker:
        """It is over at this time at the latest, and no client has asked for that."""
        return self._with(lease, lambda span: evolve(span, expired=by))

    def calm_for(self, seconds: float) -> LeaseTracker:
        """So many calm seconds have passed."""
        return evolve(self, calm=self.calm + seconds)

    def failed_over(self) -> LeaseTracker:
        """There may be a new leader, which counts anew."""
        spans = {
            n: evolve(s, due=max(s.due, self.calm + s.checkpoint)) for n, s in self.spans.items()
        }
        return evolve(self, spans=FrozenMap(spans))

    def _with(self, lease: int, change: Callable[[LeaseBounds], LeaseBounds]) -> LeaseTracker:
        span = self.spans.get(lease)
        return self if span is None else evolve(self, spans=self.spans.set(lease, change(span)))

    def early(self) -> Iterator[str]:
        """The leases that have expired before their time, in words."""
        for lease, span in self.spans.items():
            if span.expired is not None and span.expired < span.promised:
                yield (
                    f"lease {lease} has expired by second {span.expired:.4g}; "
                    f"its client was promised until second {span.promised:.4g}"
                )

    def late(self, lease: int, *, whoever_leads: bool = False) -> Iterator[str]:
        """Why a lease that has not expired by now should have."""
        span = self.spans[lease]
        over = self.calm - (span.unextended if whoever_leads else span.due)
        if span.expired is None and over > self.slack:
            yield f"lease {lease} of {span.ttl} s is still there, {over:.3g} calm seconds too long"
