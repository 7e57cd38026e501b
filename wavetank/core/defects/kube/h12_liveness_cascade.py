"""H12: liveness probes restart pods that are only overloaded, so one failure cascades."""

from attrs import evolve

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import (
    DEPLOYMENT_CONTROLLERS,
    minimal_config,
    with_pod_template,
)
from wavetank.model.cluster.config import web_deployment
from wavetank.model.cluster.containers import PODS_NEEDED_ANNOTATION

_WEB_DEPLOYMENT = web_deployment(3)
(_CONTAINER,) = _WEB_DEPLOYMENT.spec.template.spec.containers
_CONTAINER_WITH_LIVENESS = evolve(_CONTAINER, liveness_probe=_CONTAINER.readiness_probe)

DEFECT = Anomaly(
    id="H12",
    name="liveness-cascade",
    title="One pod fails, its load slows down the others, and their liveness probes restart them "
    "all.",
    source="kubernetes/website issue 39911; kubernetes/ingress-nginx issue 5671",
    model="kube",
    breaks=("container_failure_does_not_cascade_to_all_pods",),
    holds=("replicaset_converges_to_desired_replicas",),
    faults="one pod that fails",
    config=minimal_config(
        with_pod_template(
            _WEB_DEPLOYMENT, {PODS_NEEDED_ANNOTATION: "3"}, containers=(_CONTAINER_WITH_LIVENESS,)
        ),
        max_user_operations=0,
        faults={"unwell pod": 1},
        controllers=DEPLOYMENT_CONTROLLERS,
    ),
)
