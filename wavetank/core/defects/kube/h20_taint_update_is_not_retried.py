"""H20: a failed update of a node's NoSchedule taints is not retried.

``doNodeProcessingPassWorker`` only logs the error. The taint is wrong until the Node next changes,
normally at the kubelet's next status report.

The model shows this for the unschedulable taint. It retries the taints for node conditions.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config

DEFECT = Anomaly(
    id="H20",
    name="node-taint-update-not-retried",
    title="After one failed request, a node's unschedulable taint stays wrong until the Node next "
    "changes.",
    source="node_lifecycle_controller.go: doNodeProcessingPassWorker (unconfirmed upstream)",
    model="kube",
    breaks=("cordon_taint_converges",),
    holds=("node_controllers_change_only_own_taints",),
    faults="a failed request",
    is_bug=True,
    config=minimal_config(
        nodes=1,
        max_user_operations=2,
        faults={"refuse write": 1},
        controllers=("node-lifecycle-controller", "cordon-taint-controller"),
        extra_controllers=("cordon-taint-controller",),
        user_operations=("cordon", "uncordon"),
    ),
)
