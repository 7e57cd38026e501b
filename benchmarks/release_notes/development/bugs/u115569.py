"""U115569: The API server accepts a pod that has both a nodeName and scheduling gates."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U115569",
    name="gated-pod-with-node-name",
    title="The API server accepts a pod that has both a nodeName and scheduling gates.",
    source="kubernetes/kubernetes pull 115569",
    model="kube",
    breaks=(),
    faults="a pod is created with a nodeName and a scheduling gate",
    edits=(
        SourceEdit(
            "wavetank.model.api.validation",
            "validate_pod_create",
            'obj.spec.node_name and obj.spec.rest.get("schedulingGates")',
            "False",
        ),
    ),
    is_benchmark=True,
)
