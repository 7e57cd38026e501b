"""H20: a failed update of a node's NoSchedule taints is not retried.

``doNodeProcessingPassWorker`` only logs the error. The taint is wrong until the Node next changes,
normally at the kubelet's next status report.

By default the model retries. With the flag ``cordon-taint-skips-retry``, its optional
``cordon-taint-controller`` does not. Taints for node conditions are retried in either case.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config
from wavetank.model.client.flags import NO_TAINT_RETRY_FLAG
from wavetank.model.frozen_map import FrozenMap

DEFECT = Anomaly(
    id="H20",
    name="node-taint-update-not-retried",
    title="After one failed request, a node's unschedulable taint stays wrong until the Node next "
    f"changes. The model shows this only with the flag {NO_TAINT_RETRY_FLAG}.",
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
        flags=FrozenMap({NO_TAINT_RETRY_FLAG: 1}),
        controllers=("node-lifecycle-controller", "cordon-taint-controller"),
        extra_controllers=("cordon-taint-controller",),
        user_operations=("cordon", "uncordon"),
    ),
)
