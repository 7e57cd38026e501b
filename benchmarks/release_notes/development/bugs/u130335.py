"""U130335: The kubelet gives up a volume whose claim is terminating, but still protected."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U130335",
    name="kubelet-refuses-terminating-claim",
    title="The kubelet gives up a volume whose claim is terminating, but still protected.",
    source="kubernetes/kubernetes pull 130335",
    model="kube",
    breaks=(),
    faults="a pod's claim is deleted, and its node restarts",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.volume_manager",
            "mount_pod_volumes",
            '        if response.obj.status.phase != "Bound":',
            (
                "        if response.obj.metadata.deletion_timestamp is not None:\n"
                "            return f'persistentvolumeclaim \"{name}\" is being deleted'\n"
                '        if response.obj.status.phase != "Bound":'
            ),
        ),
    ),
    is_benchmark=True,
)
