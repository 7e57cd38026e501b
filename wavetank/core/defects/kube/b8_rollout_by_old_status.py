"""B8: a rollout relies on a stale ReplicaSet status that counts a failed pod as available."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import DEPLOYMENT_CONTROLLERS, minimal_config
from wavetank.model.cluster.config import web_deployment

DEFECT = Anomaly(
    id="B8",
    name="deploy-stale-rs-status",
    title="A rollout deletes an old pod based on a stale ReplicaSet status that still counts an "
    "unready pod as available.",
    source="pkg/controller/deployment/rolling.go",
    model="kube",
    breaks=("deployment_ready_pods_respect_max_unavailable",),
    holds=("deployment_scale_down_respects_max_unavailable",),
    faults="a pod that fails during a rollout",
    config=minimal_config(
        web_deployment(1),
        nodes=1,
        faults={"unwell pod": 4},
        max_user_operations=2,
        images=("web:2",),
        controllers=DEPLOYMENT_CONTROLLERS,
    ),
)
