"""U6992: a ReplicaSet that scales down deletes running pods and keeps pending ones."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U6992",
    name="replicaset-deletes-running-first",
    title="A ReplicaSet that scales down deletes running pods and keeps pending ones.",
    source="kubernetes/kubernetes pull 6992",
    model="kube",
    breaks=("replicaset_scale_down_follows_deletion_ranking",),
    faults="a scale-down while some pods are pending or not ready",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.replica_set",
            "pods_to_delete",
            "pods_in_deletion_order(active, related, now)[:count]",
            "active[:count]",
        ),
    ),
    is_benchmark=True,
)
