"""U135394: A pod that inter-pod affinity rejected is not requeued when its own labels change."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U135394",
    name="scheduler-affinity-ignores-own-labels",
    title="A pod that inter-pod affinity rejected is not requeued when its own labels change.",
    source="kubernetes/kubernetes pull 135394",
    model="kube",
    breaks=(),
    faults="a pending pod loses the label that an anti-affinity term matches",
    edits=(
        SourceEdit(
            "wavetank.model.scheduler.queue",
            "keys_for_pod_event",
            "    was, now = ",
            (
                '    if event.type == "MODIFIED" and event.old.spec == event.obj.spec and'
                " (\n"
                "        event.old.metadata.uid == event.obj.metadata.uid\n"
                "        and event.old.metadata.labels != event.obj.metadata.labels\n"
                "    ):\n"
                "        return ()\n"
                "    was, now = "
            ),
        ),
        SourceEdit(
            "wavetank.model.scheduler.queue",
            "pods_to_requeue",
            "    was, now = ",
            (
                "    is_pending = event.kind == Pod.kind and not event.obj.spec.node_name"
                "\n"
                '    if is_pending and event.type == "MODIFIED" and event.old.spec == '
                "event.obj.spec and (\n"
                "        event.old.metadata.uid == event.obj.metadata.uid\n"
                "        and event.old.metadata.labels != event.obj.metadata.labels\n"
                "    ):\n"
                '        plugins = getattr(memory.failed.get(event.key), "plugins", ())\n'
                '        if "InterPodAffinity" not in plugins or "PodTopologySpread" in '
                "plugins:\n"
                "            keys.append(event.key)\n"
                "    was, now = "
            ),
        ),
    ),
    is_benchmark=True,
)
