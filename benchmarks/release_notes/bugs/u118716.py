"""U118716: A DaemonSet replaces neither a succeeded pod nor a terminal one with a finalizer."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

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
            "wavetank.model.controllers.daemon_set.placing",
            "by_node",
            " and not (is_terminal(pod) and is_deleting(pod))",
            "",
        ),
        SourceEdit(
            "wavetank.model.controllers.daemon_set.placing",
            "to_place",
            "if not is_terminal(pod)]",
            'if pod.status.phase != "Failed"]',
        ),
        SourceEdit(
            "wavetank.model.controllers.daemon_set.placing",
            "to_place",
            "if is_terminal(pod)]",
            'if pod.status.phase == "Failed"]',
        ),
    ),
    is_benchmark=True,
)
