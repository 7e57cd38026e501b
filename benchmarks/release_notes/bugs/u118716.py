"""U118716: A DaemonSet replaces neither a succeeded pod nor a terminal one with a finalizer."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U118716",
    name="daemonset-keeps-terminal-pod",
    title="A DaemonSet replaces neither a succeeded pod nor a terminal one with a finalizer.",
    source="kubernetes/kubernetes pull 118716",
    model="kube",
    breaks=(),
    faults="a daemon pod succeeds, or a finalizer holds it after its deletion",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.daemon_set.planning",
            "group_pods_by_node",
            " and not (is_terminal(pod) and is_deleting(pod))",
            "",
        ),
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
