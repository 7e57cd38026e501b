"""U43963: a Recreate rollout starts new pods while the old ones are still terminating."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U43963",
    name="deployment-recreate-ignores-terminating",
    title="A Recreate rollout starts new pods while the old ones are still terminating.",
    source="kubernetes/kubernetes pull 43963",
    model="kube",
    breaks=("deployment_scales_replicasets_per_strategy",),
    faults="a Recreate rollout with pods that are slow to stop",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.deployment",
            "recreate_step",
            "not all(map(is_terminal, pods))",
            "not all(is_terminal(pod) or is_deleting(pod) for pod in pods)",
        ),
    ),
    is_benchmark=True,
)
