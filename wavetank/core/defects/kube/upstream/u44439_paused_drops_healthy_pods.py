"""U44439: pausing a failed rollout scales down the old ReplicaSet, which has the only available
pods.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U44439",
    name="deployment-paused-drops-healthy-pods",
    title="Pausing a failed rollout scales down the old ReplicaSet, which has the only "
    "available pods.",
    source="kubernetes/kubernetes pull 44439",
    model="kube",
    breaks=("deployment_scales_replicasets_per_strategy",),
    faults="a Deployment is paused while its full-size new ReplicaSet is unavailable",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.deployment_scaling",
            "is_saturated",
            "new.desired == new.available ==",
            "new.desired ==",
        ),
    ),
    is_benchmark=True,
)
