"""U114776: A CSI volume cannot refer to a Secret whose name is longer than 63 characters."""

from wavetank.defects.defect import Defect
from wavetank.defects.source_edit import SourceEdit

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
            "wavetank.model.apiserver.strictness",
            "asked_of_clients",
            "    if api_version == STRICT:",
            (
                '    if new.kind == "PersistentVolume" and old is None:\n'
                "        from wavetank.model.api.names import not_a_label\n"
                "\n"
                '        for field, value in (new.spec.rest.get("csi") or {}).items():\n'
                '            if field.endswith("SecretRef") and (why := '
                'not_a_label(value.get("name", ""))):\n'
                '                yield Cause(f"spec.csi.{field}", INVALID, why)\n'
                "    if api_version == STRICT:"
            ),
        ),
    ),
    is_benchmark=True,
)
