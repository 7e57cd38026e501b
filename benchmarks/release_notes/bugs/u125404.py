"""U125404: A pod's IP is briefly removed from its status before the pod becomes terminal."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U125404",
    name="finishing-pod-loses-ip",
    title="A pod's IP is briefly removed from its status before the pod becomes terminal.",
    source="kubernetes/kubernetes pull 125404",
    model="kube",
    breaks=(),
    faults="the containers of a pod finish",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.status_manager",
            "report_pod_status",
            "    if not readiness_gate_types(pod):\n",
            (
                "    if not readiness_gate_types(pod):\n"
                '        has_finished = new.status.phase in ("Succeeded", "Failed")\n'
                '        if has_finished and pod.status.phase == "Running" and pod.status.pod_ip:\n'
                "            from wavetank.model.apiserver.requests import Get\n"
                "\n"
                "            live = yield Get(Pod.kind, sandbox.key)\n"
                '            if live.ok and live.obj.status.phase == "Running":\n'
                '                stopped = evolve(new.status, phase="Running", pod_ip="")\n'
                "                interim = pod_for_status_write(evolve(new, status=stopped))\n"
                "                yield UpdateStatus(interim, live.resource_version)\n"
            ),
        ),
    ),
    is_benchmark=True,
)
