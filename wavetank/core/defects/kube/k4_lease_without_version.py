"""K4: a candidate overwrites the Lease even if it has changed since the candidate read it."""

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.defects.kube.k1_lease_two_leaders import leader_election_config
from wavetank.model.api.coordination import LeaseSpec
from wavetank.model.apiserver.requests import Update
from wavetank.model.client.election_state import ElectionState
from wavetank.model.client.leader_election import build_lease


def lease_update_request(candidacy: ElectionState, record: LeaseSpec) -> Update:
    """Bug: update without a resourceVersion, so the write never conflicts."""
    return Update(build_lease(candidacy, record))


DEFECT = Defect(
    id="K4",
    name="lease-without-version",
    title="Two candidates read a free Lease, both update it without a resourceVersion, and both "
    "become leader.",
    source="client-go tools/leaderelection: updates carry the resourceVersion; synthetic",
    model="kube",
    breaks=(
        "leader_is_unique_unless_responses_are_slow",
        "lease_transitions_increment_on_new_holder",
    ),
    faults="a leader that releases its Lease or crashes",
    config=leader_election_config(stop_leader=1, crash_process=1),
    replaces=(
        Replacement(
            "wavetank.model.client.leader_election", "lease_update_request", lease_update_request
        ),
    ),
)
