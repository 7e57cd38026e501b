"""U115447: An Ingress cannot name the same class in its annotation and in its spec."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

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
            "wavetank.model.apiserver.strictness",
            "asked_of_clients",
            "    if api_version == STRICT:",
            (
                '    if new.kind == "Ingress" and old is None and "ingressClassName" in '
                "new.spec.rest:\n"
                '        if "kubernetes.io/ingress.class" in new.metadata.annotations:\n'
                '            yield Cause("spec.ingressClassName", INVALID, "the '
                'annotation is also set")\n'
                "    if api_version == STRICT:"
            ),
        ),
    ),
    is_benchmark=True,
)
