"""The holder of a Lease has a longer lease duration than a candidate."""

from wavetank.model.api.coordination import LeaseSpec
from wavetank.model.client.election_state import ElectionState, can_acquire_lease


def harm() -> str | None:
    candidate = ElectionState(
        "scheduler", "scheduler", record=LeaseSpec("other", lease_duration_seconds=60)
    )
    if can_acquire_lease(candidate, 20):
        return "a candidate waits for its own lease duration instead of the holder's"
    return None
