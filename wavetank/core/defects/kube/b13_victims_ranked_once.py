"""B13: a scale-down ranks pods only once, so all deleted pods come from the fullest node."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import DEPLOYMENT_CONTROLLERS, minimal_config
from wavetank.model.cluster.config import web_deployment

DEFECT = Anomaly(
    id="B13",
    name="rs-victim-rank-static",
    title="A scale-down by several pods ranks them only once, so it empties one node and leaves "
    "the other untouched.",
    source="kubernetes/kubernetes issue 111443",
    model="kube",
    breaks=("replicaset_scale_down_prefers_fullest_node",),
    holds=("replicaset_scale_down_deletes_ready_pods_last",),
    faults="none",
    config=minimal_config(web_deployment(5), scales=(2,), controllers=DEPLOYMENT_CONTROLLERS),
)
