"""U114872: A candidate waits for its own lease duration instead of the holder's."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U114872",
    name="candidate-uses-own-lease-duration",
    title="A candidate waits for its own lease duration instead of the holder's.",
    source="kubernetes/kubernetes pull 114872",
    model="kube",
    breaks=(),
    faults="the holder of a Lease has a longer lease duration than a candidate",
    edits=(
        SourceEdit(
            "wavetank.model.client.election_state",
            "can_acquire_lease",
            "(record.lease_duration_seconds or 0)",
            "LEASE_DURATION",
        ),
    ),
    is_benchmark=True,
)
