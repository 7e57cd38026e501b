"""U131299: A request with adminAccess gets the same device several times."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U131299",
    name="admin-access-repeats-device",
    title="A request with adminAccess gets the same device several times.",
    source="kubernetes/kubernetes pull 131299",
    model="kube",
    breaks=(),
    faults="an adminAccess request for more devices than the node has",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.devices",
            "_allocate_request",
            "if count > len(suitable):",
            'if count > len(suitable) and not (suitable and request.get("adminAccess")):',
        ),
    ),
    is_benchmark=True,
)
