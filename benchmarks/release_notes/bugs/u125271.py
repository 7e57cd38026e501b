"""U125271: The baseline pod security level admits probes and hooks that name a host."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U125271",
    name="pod-security-allows-probe-host",
    title="The baseline pod security level admits probes and hooks that name a host.",
    source="kubernetes/kubernetes pull 125271",
    model="kube",
    breaks=(),
    faults="a probe with a host, in a namespace that enforces pod security",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.admission.pod_security_standards",
            "_check_probe_hosts",
            "not used or pod.version < 34",
            "True",
        ),
    ),
    is_benchmark=True,
)
