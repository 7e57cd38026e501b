"""U48189: the DaemonSet controller deletes a running pod when its node gets a NoSchedule taint."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U48189",
    name="daemonset-evicts-on-noschedule",
    title="The DaemonSet controller deletes a running pod when its node gets a NoSchedule taint.",
    source="kubernetes/kubernetes pull 48189",
    model="kube",
    breaks=("daemonset_deletes_only_unwanted_pods",),
    faults="a node gets a NoSchedule taint",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.daemon_set.nodes",
            "node_should_run_daemon_pod",
            'find_untolerated_taint(node.spec.taints, tolerations, ("NoExecute",)) is None',
            "False",
        ),
    ),
    is_benchmark=True,
)
