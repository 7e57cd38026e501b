"""U103805: Pods that an assumed pod kept out of a node are not requeued when it is forgotten."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U103805",
    name="scheduler-forgotten-pod-no-requeue",
    title="Pods that an assumed pod kept out of a node are not requeued when it is forgotten.",
    source="kubernetes/kubernetes pull 103805",
    model="kube",
    breaks=("scheduler_requeues_pod_once_it_fits",),
    faults="an assumed pod is deleted or rejected before it is bound",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.binding",
            "handle_binding_failure",
            "yield Enqueue(pods_to_requeue_on_forget(memory, latest, pod, node))",
            "pass",
        ),
        SourceEdit(
            "wavetank.model.scheduler.queue",
            "pods_to_requeue",
            "event = _pod_deleted_event(event.old, memory.assumed[event.key].node_name)",
            "pass",
        ),
    ),
    is_benchmark=True,
)
