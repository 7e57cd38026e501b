"""U60301: a Recreate rollout waits forever for an old pod that has already failed."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U60301",
    name="deployment-recreate-waits-for-failed-pod",
    title="A Recreate rollout waits forever for an old pod that has already failed.",
    source="kubernetes/kubernetes pull 60301",
    model="kube",
    breaks=("deployment_scales_replicasets_per_strategy",),
    faults="a kubelet evicts or rejects a pod before a Recreate rollout",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.deployment",
            "recreate_step",
            "not all(map(is_terminal, pods))",
            "any(True for _ in pods)",
        ),
    ),
    is_benchmark=True,
)
