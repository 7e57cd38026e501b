"""U118497: A terminating pod that a restarted kubelet rejects at admission is never deleted."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U118497",
    name="kubelet-rejected-pod-not-deleted",
    title="A terminating pod that a restarted kubelet rejects at admission is never deleted.",
    source="kubernetes/kubernetes pull 118497",
    model="kube",
    breaks=("kubelet_synced_pod_matches_stored_pod",),
    faults="a pod that cannot be admitted is deleted while its kubelet is down",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.kubelet",
            "sync_pod",
            "if is_deleting(pod):",
            "if is_deleting(pod) and uid not in (yield Recall()).refused:",
        ),
        SourceEdit(
            "wavetank.model.kubelet.kubelet",
            "sync_pod",
            "if pod.metadata.deletion_timestamp is not None:",
            (
                "if pod.metadata.deletion_timestamp is not None and not (yield from "
                "startup_rejection_reason(view, pod)):"
            ),
        ),
    ),
    is_benchmark=True,
)
