"""U115835: The time in a preStop hook is not deducted from the pod's grace period."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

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
            "wavetank.model.kubelet.termination",
            "advance_pod_shutdown",
            "    if now < deadline and",
            (
                "    if hook:\n"
                "        deadline = max(deadline, since + hook + max(grace, "
                "MIN_GRACE_PERIOD_SECONDS))\n"
                "    if now < deadline and"
            ),
        ),
        SourceEdit(
            "wavetank.model.kubelet.termination",
            "advance_pod_shutdown",
            "yield StopContainer(",
            (
                "if hook:\n"
                "                    extended = max(grace, MIN_GRACE_PERIOD_SECONDS) + "
                "min(_pre_stop_seconds(pod, run), grace)\n"
                "                    left = max(0, since + extended - now)\n"
                "                    yield StopContainer(uid, run.name, max(0, ends - "
                "now), left, now)\n"
                "                    continue\n"
                "                yield StopContainer("
            ),
        ),
    ),
    is_benchmark=True,
)
