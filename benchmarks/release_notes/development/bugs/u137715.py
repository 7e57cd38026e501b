"""U137715: A write to a ServiceCIDR can change its status."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U137715",
    name="servicecidr-status-not-wiped",
    title="A write to a ServiceCIDR can change its status.",
    source="kubernetes/kubernetes pull 137715",
    model="kube",
    breaks=(),
    faults="a client sends a ServiceCIDR with a status",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.updates",
            "with_server_managed_fields",
            "row.has_status and",
            'row.has_status and stored.kind != "ServiceCIDR" and',
        ),
        SourceEdit(
            "wavetank.model.api.kind",
            "Kind.new",
            "or self.keeps_status",
            'or self.keeps_status or self.kind == "ServiceCIDR"',
        ),
    ),
    is_benchmark=True,
)
