"""U131790: A StatefulSet with an invalid pod spec is accepted, and can create no pods."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U131790",
    name="statefulset-pod-spec-not-validated",
    title="A StatefulSet with an invalid pod spec is accepted, and can create no pods.",
    source="kubernetes/kubernetes pull 131790",
    model="kube",
    breaks=(),
    faults="an invalid pod template",
    edits=(
        SourceEdit(
            "wavetank.model.api.workload_validation",
            "_runs_for_ever",
            'yield from template_is_good(template, "spec.template", whole=not claims)',
            (
                'for cause in template_is_good(template, "spec.template", whole=not claims):\n'
                '        if not (claims and cause.field.startswith("spec.template.spec")):\n'
                "            yield cause"
            ),
        ),
        SourceEdit(
            "wavetank.model.apiserver.strictness",
            "causes_of_sent",
            "yield from asked_of_clients(",
            (
                'skipped = ("spec.template.spec",) if obj.kind == "StatefulSet" else ()\n'
                "        def checked(*arguments):\n"
                "            causes = asked_of_clients(*arguments)\n"
                "            return (e for e in causes if not e.field.startswith(skipped))\n"
                "        yield from checked("
            ),
        ),
    ),
    is_benchmark=True,
)
