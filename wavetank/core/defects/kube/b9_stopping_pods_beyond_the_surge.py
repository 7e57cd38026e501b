"""B9: terminating pods do not count towards maxSurge, but still use capacity."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import DEPLOYMENT_CONTROLLERS, minimal_config, with_spec
from wavetank.model.api.codec import decode
from wavetank.model.api.workloads import DeploymentStrategy
from wavetank.model.cluster.config import web_deployment

_NO_SURGE_STRATEGY = decode(
    DeploymentStrategy, {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
)

DEFECT = Anomaly(
    id="B9",
    name="deploy-maxsurge-terminating",
    title="Terminating pods do not count towards maxSurge, so even with maxSurge 0 a new pod is "
    "created while the old one is still terminating.",
    source="kubernetes/kubernetes issues 99513 and 97227; KEP-3973",
    model="kube",
    breaks=("deployment_max_surge_includes_terminating_pods",),
    holds=("deployment_sync_stays_within_max_surge",),
    faults="none",
    config=minimal_config(
        with_spec(web_deployment(1), strategy=_NO_SURGE_STRATEGY),
        images=("web:2",),
        controllers=DEPLOYMENT_CONTROLLERS,
    ),
)
