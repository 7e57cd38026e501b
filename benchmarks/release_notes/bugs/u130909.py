"""U130909: The rolling update of a Parallel StatefulSet ignores minReadySeconds."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U130909",
    name="parallel-rollout-ignores-min-ready",
    title="The rolling update of a Parallel StatefulSet ignores minReadySeconds.",
    source="kubernetes/kubernetes pull 130909",
    model="kube",
    breaks=(),
    faults="a template change with Parallel pod management and minReadySeconds",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.stateful_set.controller",
            "outdated_pods",
            "sum(not sync.is_healthy(pod) for",
            "sum(not is_healthy(pod, 0, sync.view.now) for",
        ),
    ),
    is_benchmark=True,
)
