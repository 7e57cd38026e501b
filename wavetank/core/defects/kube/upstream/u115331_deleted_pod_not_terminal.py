"""U115331: A deleted pod that is pending or would be restarted never gets a terminal phase, so its
Job waits forever.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U115331",
    name="kubelet-deleted-pod-not-terminal",
    title="A deleted pod that is pending or would be restarted never gets a terminal phase, "
    "so its Job waits forever.",
    source="kubernetes/kubernetes pull 115331",
    model="kube",
    breaks=("kubelet_synced_pod_matches_stored_pod",),
    faults="deletion of a pending pod that has a finalizer",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.termination",
            "terminate_deleted_pod",
            "if needs_status:\n",
            'if needs_status and pod.spec.restart_policy == "Never" and '
            'pod.status.phase != "Pending":\n',
        ),
    ),
    is_benchmark=True,
)
