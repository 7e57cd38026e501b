"""C11: a Parallel StatefulSet counts a broken pod against maxUnavailable, and never replaces it.

This needs the MaxUnavailableStatefulSet feature gate. Kubernetes has it on by default in 1.35.0 to
1.35.3, and off in 1.36 (pull request 137904). Pull request 137666 is the fix.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import (
    web_stateful_set,
)
from wavetank.model.api.stateful_set import MAX_UNAVAILABLE_GATE
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.frozen_map import FrozenMap

DEFECT = Anomaly(
    id="C11",
    name="sts-parallel-keeps-broken-pod",
    title="With the MaxUnavailableStatefulSet feature gate (off by default in 1.36), a Parallel "
    "StatefulSet counts a pod of a broken revision against maxUnavailable, and so never replaces "
    "it after the template is fixed.",
    source="kubernetes/kubernetes issue 137409",
    model="kube",
    breaks=("statefulset_parallel_recovers_from_bad_template",),
    holds=("statefulset_converges", "statefulset_ordered_recovers_from_bad_template"),
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"),),
        objects=(web_stateful_set(1, pod_management_policy="Parallel"),),
        feature_gates=FrozenMap({MAX_UNAVAILABLE_GATE: True}),
    ),
)
