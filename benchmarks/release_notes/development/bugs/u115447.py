"""U115447: An Ingress cannot name the same class in its annotation and in its spec."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U115447",
    name="ingress-class-given-twice-rejected",
    title="An Ingress cannot name the same class in its annotation and in its spec.",
    source="kubernetes/kubernetes pull 115447",
    model="kube",
    breaks=(),
    faults="an HTTP client creates an Ingress with both forms of its class",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.strict_validation",
            "validate_external_write",
            'new.spec.rest.get("ingressClassName", name) != name',
            '"ingressClassName" in new.spec.rest',
        ),
    ),
    is_benchmark=True,
)
