"""U115835: The time in a preStop hook is not deducted from the pod's grace period."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U115835",
    name="pre-stop-extends-grace-period",
    title="The time in a preStop hook is not deducted from the pod's grace period.",
    source="kubernetes/kubernetes pull 115835",
    model="kube",
    breaks=(),
    faults="a preStop hook, and a container that is slow to stop",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.stopping",
            "stop",
            "max(grace, hook + LEFT_AFTER_HOOK)",
            "hook + max(grace, LEFT_AFTER_HOOK)",
        ),
        SourceEdit(
            "wavetank.model.kubelet.stopping",
            "stop",
            "yield StopContainer(uid, run.name, max(0, ends - now), deadline - now, now)",
            (
                "left = max(0, deadline - hook + min(_pre_stop(pod, run), grace) - now)\n"
                "                yield StopContainer(uid, run.name, max(0, ends - now), left, now)"
            ),
        ),
    ),
    is_benchmark=True,
)
