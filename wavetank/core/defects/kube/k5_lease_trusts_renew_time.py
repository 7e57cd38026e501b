"""K5: a candidate compares the Lease's renewTime, from another clock, with its own clock."""

from typing import Any

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.defects.kube.k1_lease_two_leaders import leader_election_config
from wavetank.model.client.effects import Effect, Look
from wavetank.model.client.election_state import ElectionState
from wavetank.model.client.view import View
from wavetank.model.program import Program


def seconds_since_lease_change(candidacy: ElectionState) -> Program[Effect, Any, int]:
    """Bug: return the seconds since renewTime, which is correct only if both clocks agree."""
    view: View = yield Look()
    return view.now - candidacy.record.renew_time


DEFECT = Defect(
    id="K5",
    name="lease-trusts-renew-time",
    title="A candidate whose clock is ahead takes over a Lease that the leader has just renewed.",
    source="client-go tools/leaderelection: expiry is measured on the local clock; synthetic",
    model="kube",
    breaks=("leader_is_unique_unless_responses_are_slow",),
    faults="a clock that is ahead",
    config=leader_election_config(skew_clock=1),
    replaces=(
        Replacement(
            "wavetank.model.client.leader_election",
            "seconds_since_lease_change",
            seconds_since_lease_change,
        ),
    ),
)
