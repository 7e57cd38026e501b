"""U113270: A StatefulSet does not recreate the missing claim of a pending pod."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U113270",
    name="statefulset-pending-pod-without-claim",
    title="A StatefulSet does not recreate the missing claim of a pending pod.",
    source="kubernetes/kubernetes pull 113270",
    model="kube",
    breaks=(),
    faults="a pending pod's claim is deleted",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.stateful_set.controller",
            "_process_replica",
            "claim_error = yield from create_missing_claims(sync.view, sync.owner, ordinal)",
            "claim_error = None",
        ),
    ),
    is_benchmark=True,
)
