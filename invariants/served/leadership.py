"""The invariant for an external operator that runs as several replicas with leader election."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.operators import LeftAlone
from wavetank.model.interface import Action


@transition("served", source="general principle: only the leader reconciles", sees=(LeftAlone,))
def operator_has_one_active_leader(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[LeftAlone, ...]
) -> Iterator[str]:
    """A leader that cannot renew its Lease stops writing, and another replica takes over."""
    for seen in observed:
        yield from seen.election_errors
