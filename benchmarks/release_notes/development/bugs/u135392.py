"""U135392: The affinity, spread and volume limit hints ignore the removal of a nominated pod."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U135392",
    name="scheduler-hints-ignore-nominated-pods",
    title="The affinity, spread and volume limit hints ignore the removal of a nominated pod.",
    source="kubernetes/kubernetes pull 135392",
    model="kube",
    breaks=(),
    faults="a nominated pod that blocks another through inter-pod rules is deleted",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.queueing_hints",
            "_has_matching_pod_changed",
            "does_pod_free_resources(pod, event) and",
            "does_pod_free_resources(pod, event) and bool(event.old.spec.node_name) and",
        ),
        SourceEdit(
            "wavetank.model.scheduler.queue",
            "pods_to_requeue",
            "for name in failed.plugins]",
            (
                "for name in failed.plugins]\n"
                "            if was and not event.old.spec.node_name and "
                '"NodeVolumeLimits" in failed.plugins:\n'
                '                hints[failed.plugins.index("NodeVolumeLimits")] = lambda'
                " *_: False"
            ),
        ),
    ),
    is_benchmark=True,
)
