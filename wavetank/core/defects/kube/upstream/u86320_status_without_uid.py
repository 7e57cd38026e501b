"""U86320: The kubelet writes the status of a deleted pod to a new pod of the same name."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U86320",
    name="kubelet-status-without-uid",
    title="The kubelet writes the status of a deleted pod to a new pod of the same name.",
    source="kubernetes/kubernetes pull 86320",
    model="kube",
    breaks=("pod_status_matches_containers",),
    faults="a pod is recreated while the kubelet's status write is in flight",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.status_manager",
            "report_pod_status",
            "yield UpdateStatus(pod_for_status_write(new))",
            'yield UpdateStatus(evolve(new, metadata=evolve(new.metadata, uid="")))',
        ),
        SourceEdit(
            "wavetank.model.kubelet.termination",
            "terminate_deleted_pod",
            "UpdateStatus(evolve(pod, status=status))",
            'UpdateStatus(evolve(pod, metadata=evolve(pod.metadata, uid=""), status=status))',
        ),
        SourceEdit(
            "wavetank.model.kubelet.termination",
            "terminate_undeleted_pod",
            "pod_for_status_write(evolve(pod, status=",
            'pod_for_status_write(evolve(pod, metadata=evolve(pod.metadata, uid=""), status=',
        ),
        SourceEdit(
            "wavetank.model.kubelet.kubelet",
            "run_pod",
            "UpdateStatus(\n            evolve(pod, status=",
            'UpdateStatus(evolve(pod, metadata=evolve(pod.metadata, uid=""), status=',
        ),
        SourceEdit(
            "wavetank.model.kubelet.kubelet",
            "report_rejected_pod",
            "UpdateStatus(pod_for_status_write(pod))",
            (
                "UpdateStatus(evolve(pod_for_status_write(pod), metadata=evolve(pod.metadata, "
                'uid="")))'
            ),
        ),
    ),
    is_benchmark=True,
)
