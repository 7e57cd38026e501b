"""U125935: A sidecar gets no SIGTERM if a later sidecar has not started."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U125935",
    name="sidecar-waits-for-unstarted-sidecar",
    title="A sidecar gets no SIGTERM if a later sidecar has not started.",
    source="kubernetes/kubernetes pull 125935",
    model="kube",
    breaks=(),
    faults="a pod with two sidecars is deleted while it initializes",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.termination",
            "next_containers_to_stop",
            "    return [run for run in running",
            (
                '    if running and all(run.stage == "sidecar" for run in running):\n'
                "        later = sandbox.containers[sandbox.containers.index(running[-1]) + 1 :]\n"
                '        if any(run.stage == "sidecar" and run.state == "waiting" for run'
                " in later):\n"
                "            return []\n"
                "    return [run for run in running"
            ),
        ),
    ),
    is_benchmark=True,
)
