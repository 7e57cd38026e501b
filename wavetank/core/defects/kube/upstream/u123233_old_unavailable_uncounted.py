"""U123233: a DaemonSet update does not count unavailable old pods against maxUnavailable."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U123233",
    name="daemonset-old-unavailable-uncounted",
    title="A DaemonSet update does not count unavailable old pods against maxUnavailable.",
    source="kubernetes/kubernetes pull 123233",
    model="kube",
    breaks=("daemonset_deletes_only_unwanted_pods",),
    faults="an update while an old pod is unavailable",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.daemon_set.planning",
            "_plan_update_without_surge",
            "- unavailable - len(",
            "- unavailable - 0 * len(",
        ),
    ),
    is_benchmark=True,
)
