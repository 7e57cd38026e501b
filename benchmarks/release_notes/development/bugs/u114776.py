"""U114776: A CSI volume cannot refer to a Secret whose name is longer than 63 characters."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U114776",
    name="csi-secret-name-must-be-label",
    title="A CSI volume cannot refer to a Secret whose name is longer than 63 characters.",
    source="kubernetes/kubernetes pull 114776",
    model="kube",
    breaks=(),
    faults="an HTTP client creates a CSI volume with a long Secret name",
    edits=(
        SourceEdit(
            "wavetank.model.api.client_rules.formats",
            "_secret_reference_error",
            "dns_subdomain_error(name)",
            "dns_label_error(name)",
        ),
    ),
    is_benchmark=True,
)
