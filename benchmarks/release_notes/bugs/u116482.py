"""U116482: A static pod does not start again while its mirror pod is in a terminal phase."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U116482",
    name="terminal-mirror-blocks-static-pod",
    title="A static pod does not start again while its mirror pod is in a terminal phase.",
    source="kubernetes/kubernetes pull 116482",
    model="kube",
    breaks=(),
    faults="a mirror pod becomes terminal, and its static pod must restart",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.kubelet",
            "sync_pod",
            "    if static is not None:\n",
            (
                "    if static is not None:\n"
                "        is_finished = pod is not None and is_terminal(pod) and not "
                "is_deleting(pod)\n"
                "        if is_finished and static.metadata.uid not in machine.pods:\n"
                "            return None\n"
            ),
        ),
    ),
    is_benchmark=True,
)
