"""U86801: a StatefulSet with both owned and orphaned ControllerRevisions fails every sync."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U86801",
    name="statefulset-mixed-revisions-block-sync",
    title="A StatefulSet with both owned and orphaned ControllerRevisions fails every sync.",
    source="kubernetes/kubernetes pull 86801",
    model="kube",
    breaks=(),
    faults="the adoption of several revisions is interrupted",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.adoption",
            "claim_objects",
            "    for obj in filter(wanted,",
            (
                '    if (owner.kind, kind.kind) == ("StatefulSet", "ControllerRevision"):\n'
                "        loose = list(adoptable_orphans(view, owner, selector, kind))\n"
                "        if loose and list(view.managed_by(kind, owner.metadata.uid)):\n"
                '            return Response(500, "InternalError", "revision already owned")\n'
                "    for obj in filter(wanted,"
            ),
        ),
    ),
    is_benchmark=True,
)
