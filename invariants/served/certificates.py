"""The invariant for the certificates of an external operator. It needs simulated time."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.operators import LeftAlone
from wavetank.model.interface import Action


@transition(
    "served", source="general principle: an issuer renews its certificates", sees=(LeftAlone,)
)
def operator_renews_certificates_before_expiry(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[LeftAlone, ...]
) -> Iterator[str]:
    """An operator replaces a certificate that it has written to a Secret before it expires."""
    for seen in observed:
        yield from seen.expired
