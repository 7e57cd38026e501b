"""B17: a scale-down divides by the age of the youngest ready pod, which can be zero.

``reportSortingDeletionAgeRatioMetric`` divides whole milliseconds, and the panic ends
kube-controller-manager. The controller's clock must be within a millisecond of the pod's
creationTimestamp, so in practice it must be behind the API server's.

The model's clock has whole seconds, and many of its runs create, start and delete a pod within one.
Its controller therefore does not crash, and other hunts and users' tests do not meet this anomaly.
The invariant marks the scale-down at which a real controller whose clock stood still would panic.

A review of pull request 101767 raised the risk. The crash is unconfirmed upstream.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, with_pod_template
from wavetank.model.api.pod import Container
from wavetank.model.cluster.config import web_deployment

_INSTANTLY_READY_DEPLOYMENT = with_pod_template(
    web_deployment(2), containers=(Container("web", "web:1"),), node_name="n1"
)
"""A Deployment whose pods need neither the scheduler nor a probe, and so are ready at once."""

DEFECT = Anomaly(
    id="B17",
    name="rs-scale-down-divides-by-zero",
    title="A scale-down crashes kube-controller-manager if the youngest ready pod's age is zero "
    "milliseconds. The model, whose clock has whole seconds, shows the cause but not the crash.",
    source="replica_set.go: reportSortingDeletionAgeRatioMetric (unconfirmed upstream)",
    model="kube",
    breaks=("replicaset_scale_down_has_nonzero_pod_age",),
    holds=("replicaset_converges_to_desired_replicas",),
    faults="a controller clock that is behind the API server's",
    config=minimal_config(
        _INSTANTLY_READY_DEPLOYMENT,
        nodes=1,
        warm_up=0,
        max_user_operations=6,
        scales=(1, 2),
        controllers=("deployment-controller", "replicaset-controller"),
        user_operations=("scale",),
    ),
)
