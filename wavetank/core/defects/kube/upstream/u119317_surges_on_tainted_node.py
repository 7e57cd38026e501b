"""U119317: a DaemonSet surges onto a node whose taint it does not tolerate, which blocks the
update.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U119317",
    name="daemonset-surges-on-tainted-node",
    title="A DaemonSet surges onto a node whose taint it does not tolerate, which blocks "
    "the update.",
    source="kubernetes/kubernetes pull 119317",
    model="kube",
    breaks=("daemonset_creates_pod_only_where_needed",),
    faults="an update with maxSurge after a node got a NoSchedule taint",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.daemon_set.planning",
            "plan_rolling_update",
            "wanted, unwanted, is_up",
            "[*wanted, *sorted(unwanted)], set(), is_up",
        ),
    ),
    is_benchmark=True,
)
