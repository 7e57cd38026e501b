"""L21: the HPA controller enqueues a changed autoscaler only after its sync period.

Kubernetes 1.36 delays a new autoscaler likewise. The model enqueues that at once, as 1.37 does.
"""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.defects.kube import l20_hpa_has_no_generation

DEFECT = Anomaly(
    id="L21",
    name="hpa-edit-waits-for-sync-period",
    title="An edit of an autoscaler takes effect only with the next periodic sync, up to 15 "
    "seconds later.",
    source="kubernetes/kubernetes pull 138294, fixed in 1.37",
    model="kube",
    breaks=("hpa_is_enqueued_on_spec_change",),
    holds=("hpa_replicas_match_metrics",),
    config=l20_hpa_has_no_generation.DEFECT.config,
)
