"""U131790: A StatefulSet with an invalid pod spec is accepted, and can create no pods."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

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
            "_validate_long_running_template",
            'yield from validate_pod_template(template, "spec.template", whole=not claims)',
            (
                'for cause in validate_pod_template(template, "spec.template", whole=not claims):\n'
                '        if not (claims and cause.field.startswith("spec.template.spec")):\n'
                "            yield cause"
            ),
        ),
        SourceEdit(
            "wavetank.model.apiserver.strict_validation",
            "validate_new_object",
            "yield from validate_external_write(",
            (
                'skipped = ("spec.template.spec",) if obj.kind == "StatefulSet" else ()\n'
                "        def checked(*arguments):\n"
                "            causes = validate_external_write(*arguments)\n"
                "            return (e for e in causes if not e.field.startswith(skipped))\n"
                "        yield from checked("
            ),
        ),
    ),
    is_benchmark=True,
)
