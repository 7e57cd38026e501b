"""U29457: A NodePort Service is charged for one node port, however many it has."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U29457",
    name="quota-node-ports-undercounted",
    title="A NodePort Service is charged for one node port, however many it has.",
    source="kubernetes/kubernetes pull 29457",
    model="kube",
    breaks=("quota_status_matches_cache",),
    faults="a NodePort Service with several ports under a services.nodeports quota",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.admission.quota_usage",
            "_node_port_usage",
            "len(spec.ports)",
            "1",
        ),
    ),
    is_benchmark=True,
)
