"""What the search has to know of a test's claims: their uses, and their names."""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.core.traces.objects_read import CONTROLLERS_RECONCILE
from wavetank.stateful.claims.claims import Check, Claim
from wavetank.stateful.claims.control_plane_claims import control_plane_claim_of
from wavetank.stateful.claims.own_invariants import deadline_of
from wavetank.stateful.claims.request_claims import is_request_claim
from wavetank.stateful.claims.state_claims import StateClaim
from wavetank.stateful.claims.subjects import subjects_of
from wavetank.stateful.uses import NO_USE, Use


def uses_of_checks(checks: Iterable[Check]) -> Use:
    """Return what a set-up must allow for, so that a search can falsify these invariants."""
    uses = NO_USE
    for check in checks:
        claim = control_plane_claim_of(check)
        uses |= Use.CLAIM | (Use.PODS if claim is None else Use.CONTROL_PLANE)
        if claim is not None and claim.function == CONTROLLERS_RECONCILE:
            uses |= Use.RECONCILING
        if is_request_claim(check):
            uses |= Use.REQUESTS
        if subjects_of(check) is not None:
            uses |= Use.PATTERN
        if deadline_of(check) is not None:
            uses |= Use.DEADLINE
    return uses


class SeenClaims:
    """The claims that any run of a test function has made, for its summary and its reports.

    ``checks`` has the first of each name. Only the run that makes a claim checks it.
    """

    def __init__(self) -> None:
        self.checks: dict[str, Check] = {}
        self._identities: dict[str, str] = {}

    def check_of(self, claim: Claim, name: str, owner: type) -> Check:
        """Record a run's claim, and return its check.

        Equal built-in claims share a check, and thereby its caches. A function of the state is a
        closure over the variables of one run.
        """
        if self._identities.get(name) == claim.identity and not isinstance(claim, StateClaim):
            claim.mark_used()
            return self.checks[name]
        check = claim.as_check(name, owner)
        self.checks.setdefault(name, check)
        self._identities.setdefault(name, claim.identity)
        return check
