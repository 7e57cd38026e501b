"""U130035: A terminating namespace loses its NetworkPolicies and other objects while its pods still
run.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U130035",
    name="namespace-unordered-deletion",
    title="A terminating namespace loses its NetworkPolicies and other objects while its "
    "pods still run.",
    source="kubernetes/kubernetes pull 130035",
    model="kube",
    breaks=("namespace_deletion_removes_pods_first",),
    faults="deletion of a namespace with a running pod",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.namespace",
            "reconcile",
            "if Pod.kind in remaining:",
            "if False:",
        ),
        SourceEdit(
            "wavetank.model.controllers.namespace",
            "reconcile",
            "{} if Pod.kind in remaining else remaining",
            "remaining",
        ),
    ),
    is_benchmark=True,
)
