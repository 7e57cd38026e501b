"""U86015: An update that an informer learns of by relisting is treated as a resync and reaches no
handler.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U86015",
    name="informer-relist-update-not-delivered",
    title="An update that an informer learns of by relisting is treated as a resync and "
    "reaches no handler.",
    source="kubernetes/kubernetes pull 86015",
    model="kube",
    breaks=("informer_notifies_handlers_once_per_change",),
    faults="an object changes while a watch is broken",
    edits=(
        SourceEdit(
            "wavetank.model.cluster.informers",
            "relist",
            "tuple(events)",
            'tuple(each for each in events if each.type != "MODIFIED")',
        ),
    ),
    is_benchmark=True,
)
