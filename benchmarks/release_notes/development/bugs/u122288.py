"""U122288: A pod that found only cordoned nodes is not requeued when a new node loses its taint."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U122288",
    name="cordon-hint-misses-new-node",
    title="A pod that found only cordoned nodes is not requeued when a new node loses its taint.",
    source="kubernetes/kubernetes pull 122288",
    model="kube",
    breaks=(),
    faults="a node joins with a taint, which is then removed",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.queue",
            "pods_to_requeue",
            "            hints = [",
            (
                "            from wavetank.model.api.selectors import find_untolerated_taint\n"
                "\n"
                '            affected = {"NodeUnschedulable"}\n'
                '            if (event.kind, event.type) == ("Node", "ADDED") and '
                "failed.plugins:\n"
                "                taints = [each for each in event.obj.spec.taints if "
                'each.effect == "NoSchedule"]\n'
                "                if set(failed.plugins) <= affected and "
                "find_untolerated_taint(taints, pod.spec.tolerations):\n"
                "                    continue\n"
                "            hints = ["
            ),
        ),
    ),
    is_benchmark=True,
)
