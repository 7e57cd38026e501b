"""The holder of a Lease has a longer lease duration than a candidate."""

from wavetank.model.api.coordination import LeaseSpec
from wavetank.model.client.election_state import Candidacy, may_take


def harm() -> str | None:
    candidate = Candidacy(
        "scheduler", "scheduler", record=LeaseSpec("other", lease_duration_seconds=60)
    )
    if may_take(candidate, 20):
        return "a candidate waits for its own lease duration instead of the holder's"
    return None
