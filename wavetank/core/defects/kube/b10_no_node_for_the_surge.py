"""B10: a rollout deadlocks, because pod anti-affinity leaves no node for the surge pod."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import (
    DEPLOYMENT_CONTROLLERS,
    minimal_config,
    with_pod_template,
)
from wavetank.model.api.affinity import Affinity
from wavetank.model.api.codec import decode
from wavetank.model.cluster.config import web_deployment

_ANTI_AFFINITY_TERM = {
    "topologyKey": "kubernetes.io/hostname",
    "labelSelector": {"matchLabels": {"app": "web"}},
}
_ONE_PER_NODE_AFFINITY = decode(
    Affinity,
    {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [_ANTI_AFFINITY_TERM]}},
)

DEFECT = Anomaly(
    id="B10",
    name="deploy-antiaffinity-deadlock",
    title="A rollout deadlocks: pod anti-affinity leaves no node for the surge pod, and no old pod "
    "may be deleted until it is ready.",
    source="kubernetes/kubernetes issues 56539 and 116891",
    model="kube",
    breaks=("deployment_that_fits_can_roll_out",),
    holds=("deployment_rollout_completes",),
    faults="none",
    config=minimal_config(
        with_pod_template(web_deployment(2), affinity=_ONE_PER_NODE_AFFINITY),
        images=("web:2",),
        controllers=DEPLOYMENT_CONTROLLERS,
    ),
)
