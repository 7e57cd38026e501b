"""U22626: A deleted mirror pod is never replaced, and stays Terminating."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U22626",
    name="kubelet-mirror-pod-stuck-terminating",
    title="A deleted mirror pod is never replaced, and stays Terminating.",
    source="kubernetes/kubernetes pull 22626",
    model="kube",
    breaks=("kubelet_deletes_only_outdated_mirror_pods",),
    faults="graceful deletion of a mirror pod",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.static_pods",
            "is_mirror_outdated",
            " or is_deleting(mirror)",
            "",
        ),
    ),
    is_benchmark=True,
)
