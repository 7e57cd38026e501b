"""U47599: After a node reboots, a pod starts without running its init containers again."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U47599",
    name="kubelet-init-skipped-after-reboot",
    title="After a node reboots, a pod's containers start without its init containers running"
    " again.",
    source="kubernetes/kubernetes pull 47599",
    model="kube",
    breaks=("kubelet_keeps_pod_history_across_reboot",),
    faults="a node with an initialized pod loses power",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.starting",
            "restore_container_from_status",
            'run.stage == "init" and ',
            'run.stage == "init" and last.exit_code and ',
        ),
    ),
    is_benchmark=True,
)
