"""U27438: a ReplicaSet that is being deleted keeps creating replacement pods."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U27438",
    name="replicaset-creates-while-deleted",
    title="A ReplicaSet that is being deleted keeps creating replacement pods.",
    source="kubernetes/kubernetes pull 27438",
    model="kube",
    breaks=("replicaset_creates_no_pods_while_terminating",),
    faults="foreground or orphaning deletion of a ReplicaSet",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.replica_set",
            "_sync_replica_set",
            "not is_deleting(rs) and ",
            "",
        ),
    ),
    is_benchmark=True,
)
