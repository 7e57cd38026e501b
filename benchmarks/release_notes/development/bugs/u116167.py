"""U116167: The pod garbage collector deletes older finished pods before evicted ones."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U116167",
    name="pod-gc-ignores-evicted",
    title="The pod garbage collector deletes older finished pods before evicted ones.",
    source="kubernetes/kubernetes pull 116167",
    model="kube",
    breaks=(),
    faults="the terminated pods exceed the threshold, and a newer one was evicted",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.pod_gc",
            "excess_terminated_pods",
            'pod.status.reason != "Evicted",',
            "",
        ),
    ),
    is_benchmark=True,
)
