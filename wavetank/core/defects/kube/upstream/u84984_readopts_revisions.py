"""U84984: a StatefulSet that is being deleted adopts its orphaned ControllerRevisions again."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U84984",
    name="statefulset-readopts-revisions",
    title="A StatefulSet that is being deleted adopts its orphaned ControllerRevisions again.",
    source="kubernetes/kubernetes pull 84984",
    model="kube",
    breaks=(),
    faults="a sync during a deletion with propagationPolicy=Orphan",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.adoption",
            "claim_objects",
            "    for obj in filter(wanted,",
            (
                '    if (owner.kind, kind.kind) == ("StatefulSet", "ControllerRevision"):\n'
                "        if loose := list(adoptable_orphans(view, owner, selector, kind)):\n"
                "            live = yield Get(owner.kind, key_of(owner))\n"
                "            if not live.ok:\n"
                "                return live\n"
                "            if live.obj.metadata.uid != owner.metadata.uid:\n"
                '                return Response(409, "Conflict", "the owner was replaced")\n'
                "            history = list(view.managed_by(kind, owner.metadata.uid))\n"
                "            for obj in loose:\n"
                "                patched = yield "
                "view.update(_with_owner_reference(_without_owner_reference(obj, owner), owner, "
                "()))\n"
                "                if not patched.ok:\n"
                "                    return patched\n"
                "                history.append(patched.obj)\n"
                "            return history\n"
                "    for obj in filter(wanted,"
            ),
        ),
    ),
    is_benchmark=True,
)
