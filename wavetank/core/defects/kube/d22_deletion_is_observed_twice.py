"""D22: a DaemonSet counts one pod's deletion twice, and so exceeds maxUnavailable.

``deletePod`` lowers a counter for a pod's deletionTimestamp, and again for its removal. The second
event can meet the expectation for another pod, so a sync runs on a cache that shows that pod as
available. The real controller then picks a pod at random, and does no harm if it picks the same.
The model always picks another pod.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import (
    web_daemon_set,
    web_pod,
    with_spec,
)
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.frozen_map import FrozenMap

DEFECT = Anomaly(
    id="D22",
    name="ds-deletion-observed-twice",
    title="A DaemonSet counts a surplus pod's deletion twice, syncs on a stale cache, and exceeds "
    "maxUnavailable.",
    source="daemon_controller.go: updatePod, deletePod (unconfirmed upstream)",
    model="kube",
    breaks=("daemonset_respects_max_unavailable",),
    holds=("daemonset_converges_to_one_pod_per_node",),
    faults="none (the pod watch lags)",
    is_bug=True,
    config=KubeConfig(
        objects=(web_daemon_set(),),
        nodes=tuple(example_node(f"n{number}", "zone-a") for number in range(1, 5)),
        scales=(),
        faults=FrozenMap(),
        warm_up=4,
        edits=(with_spec(web_pod("surplus"), node_name="n1"),),
        images=("web:2",),
        max_user_operations=2,
        controllers=("daemonset-controller", "scheduler"),
        user_operations=("apply", "roll_out"),
    ),
)
