"""U117019: A restarted kubelet never finishes deleting a pod that is already terminal."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U117019",
    name="terminal-pod-not-deleted-after-restart",
    title="A restarted kubelet never finishes deleting a pod that is already terminal.",
    source="kubernetes/kubernetes pull 117019",
    model="kube",
    breaks=(),
    faults="the kubelet restarts between a pod's terminal status and its removal",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.admission",
            "admit_pods_on_startup",
            "    yield Remember(",
            (
                "    from wavetank.model.kubelet.containers import BackOff\n"
                "\n"
                "    for pod in filter(is_terminal, view.list(Pod)):\n"
                "        if pod.metadata.deletion_grace_period_seconds:\n"
                '            mark = f"{pod.metadata.uid} finished"\n'
                "            marked = memory.back_offs.set(mark, BackOff(0, view.now))\n"
                "            memory = evolve(memory, back_offs=marked)\n"
                "    yield Remember("
            ),
        ),
        SourceEdit(
            "wavetank.model.kubelet.kubelet",
            "sync_pod",
            "if is_deleting(pod):",
            'if is_deleting(pod) and f"{uid} finished" not in (yield Recall()).back_offs:',
        ),
    ),
    is_benchmark=True,
)
