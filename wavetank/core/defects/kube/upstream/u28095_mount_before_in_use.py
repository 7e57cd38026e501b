"""U28095: The kubelet mounts a volume before reporting it as in use, so it can be detached while
mounted.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U28095",
    name="kubelet-mount-before-in-use",
    title="The kubelet mounts a volume before reporting it as in use, so it can be detached "
    "while mounted.",
    source="kubernetes/kubernetes pull 28095",
    model="kube",
    breaks=("mounted_volume_is_attached_and_in_use",),
    faults="a pod is deleted between its mount and the next node status update",
    edits=(
        SourceEdit(
            "wavetank.model.kubelet.volume_manager",
            "mount_pod_volumes",
            "response.ok and not set(volumes) <= set(volumes_in_use_on(response.obj))",
            "False",
        ),
        SourceEdit(
            "wavetank.model.kubelet.volume_manager",
            "mount_pod_volumes",
            "yield UpdateSandbox(evolve(sandbox, volumes=tuple(volumes)))",
            "pass",
        ),
        SourceEdit(
            "wavetank.model.kubelet.volume_manager",
            "mount_pod_volumes",
            "not in volumes_attached_to(response.obj)]",
            (
                "not in volumes_attached_to(response.obj)]\n"
                "    sandbox = (yield InspectMachine()).pods.get(pod.metadata.uid)\n"
                "    if sandbox is not None and not unattached:\n"
                "        yield UpdateSandbox(evolve(sandbox, volumes=tuple(volumes)))"
            ),
        ),
    ),
    is_benchmark=True,
)
