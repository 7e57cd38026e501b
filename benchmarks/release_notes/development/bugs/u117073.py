"""U117073: A DaemonSet does not replace a pod in the phase Succeeded."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U117073",
    name="daemonset-keeps-succeeded-pod",
    title="A DaemonSet does not replace a pod in the phase Succeeded.",
    source="kubernetes/kubernetes pull 117073",
    model="kube",
    breaks=(),
    faults="a daemon pod ends in the phase Succeeded",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.daemon_set.planning",
            "plan_pod_placement",
            "if not is_terminal(pod)]",
            'if pod.status.phase != "Failed"]',
        ),
        SourceEdit(
            "wavetank.model.controllers.daemon_set.planning",
            "plan_pod_placement",
            "if is_terminal(pod)]",
            'if pod.status.phase == "Failed"]',
        ),
    ),
    is_benchmark=True,
)
