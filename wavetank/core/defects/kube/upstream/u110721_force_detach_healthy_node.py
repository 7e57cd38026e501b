"""U110721: A volume that a healthy node still has mounted is force-detached after six minutes."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U110721",
    name="volumes-force-detach-healthy-node",
    title="A volume that a healthy node still has mounted is force-detached after six minutes.",
    source="kubernetes/kubernetes pull 110721",
    model="kube",
    breaks=("volume_attached_only_where_needed",),
    faults="a Ready node takes more than six minutes to unmount",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.attach_detach",
            "may_detach",
            'node.status.ready != "True" and ',
            "",
        ),
    ),
    is_benchmark=True,
)
