"""B20: a Deployment that is scaled to the size of its only active ReplicaSet never rolls out again.

Steps: roll out a Deployment with 2 replicas, maxSurge=0 and maxUnavailable=1. When the old
ReplicaSet has been scaled to 1 and the new one is still at 0, scale the Deployment to 1. Scaling a
ReplicaSet by hand to a Deployment's new size, or adopting one of that size, has the same effect.

Expected: the rollout completes, or reports ProgressDeadlineExceeded. Observed: neither happens, and
later templates get no ReplicaSet, until the Deployment is scaled again.

Cause: ``scale`` (pkg/controller/deployment/sync.go) returns early if the only active ReplicaSet has
the right size, and leaves its desired-replicas annotation stale. ``isScalingEvent`` is then true in
every sync. The same happens to a Recreate Deployment that is scaled with two active ReplicaSets.

Reproduced with kube-controller-manager 1.34.3 and the model's API server. With a real API server
and etcd, scaling both objects by hand stopped one of three Deployments, depending on which event
came first. Users have proposed fixes, which are not merged, so it is unconfirmed upstream.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import DEPLOYMENT_CONTROLLERS, minimal_config, with_spec
from wavetank.model.api.workloads import DeploymentStrategy, RollingUpdateDeployment
from wavetank.model.cluster.config import web_deployment

_NO_SURGE_STRATEGY = DeploymentStrategy(rolling_update=RollingUpdateDeployment(0, 1))

DEFECT = Anomaly(
    id="B20",
    name="deploy-stale-desired-replicas",
    title="A Deployment that is scaled to the size of its only active ReplicaSet takes every sync "
    "for a scaling event, and never rolls out again.",
    source="kubernetes/kubernetes pull requests 138036 and 138840 (open; unconfirmed upstream)",
    model="kube",
    breaks=("deployment_rollout_resumes_after_scaling",),
    holds=("deployment_rollout_completes",),
    is_bug=True,
    config=minimal_config(
        with_spec(web_deployment(2), strategy=_NO_SURGE_STRATEGY),
        images=("web:2",),
        scales=(1,),
        max_user_operations=2,
        controllers=DEPLOYMENT_CONTROLLERS,
    ),
)
