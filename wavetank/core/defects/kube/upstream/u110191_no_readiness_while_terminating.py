"""U110191: The kubelet stops probing a terminating pod, which stays Ready after it has stopped
responding.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U110191",
    name="kubelet-no-readiness-while-terminating",
    title="The kubelet stops probing a terminating pod, which stays Ready after it has "
    "stopped responding.",
    source="kubernetes/kubernetes pull 110191",
    model="kube",
    breaks=("readiness_probes_continue_during_termination",),
    faults="a readiness probe fails during the grace period",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.termination",
            "advance_pod_shutdown",
            "yield from record_probe_results(pod, (yield InspectMachine()).pods[uid], now)",
            "(yield InspectMachine()).pods[uid]",
        ),
        SourceEdit(
            "wavetank.model.kubelet.termination",
            "advance_pod_shutdown",
            "is_probed or not (sandbox.is_known and is_deleting(pod))",
            "not is_deleting(pod)",
        ),
        SourceEdit(
            "wavetank.model.kubelet.termination",
            "advance_pod_shutdown",
            "min((deadline - now, *waits))",
            "deadline - now",
        ),
    ),
    is_benchmark=True,
)
