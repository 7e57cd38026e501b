"""U113270: A StatefulSet does not recreate the missing claim of a pending pod."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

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
            "_tend",
            "claim_error = yield from make_claims(sync.view, sync.owner, ordinal)",
            "claim_error = None",
        ),
    ),
    is_benchmark=True,
)
