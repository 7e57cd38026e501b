"""U55957: The scheduler binds a pod whose PersistentVolumeClaim is being deleted."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U55957",
    name="scheduler-terminating-claim",
    title="The scheduler binds a pod whose PersistentVolumeClaim is being deleted.",
    source="kubernetes/kubernetes pull 55957",
    model="kube",
    breaks=("scheduler_binds_only_to_nodes_passing_filters",),
    faults="a new pod uses a terminating claim",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.volumes",
            "pre_filter_volume_binding",
            "claim is None or is_deleting(claim)",
            "claim is None",
        ),
    ),
    is_benchmark=True,
)
