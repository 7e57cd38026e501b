"""U132632: The garbage collector deletes an object that gained a live owner after it was read."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U132632",
    name="gc-delete-without-resource-version",
    title="The garbage collector deletes an object that gained a live owner after it was read.",
    source="kubernetes/kubernetes pull 132632",
    model="kube",
    breaks=("gc_never_deletes_object_with_live_owner",),
    faults="ownerReferences change between the collector's read and its delete",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.garbage_collector",
            "_delete_object",
            "response: Response = yield Delete(kind, key, uid, version, propagation=policy)",
            (
                "latest = yield Get(kind, key)\n"
                "    if is_owner_gone(latest, uid):\n"
                "        return None\n"
                "    if not latest.ok:\n"
                "        return requeue_after_error(latest)\n"
                "    if latest.obj.metadata.owner_references != obj.metadata.owner_references:\n"
                "        return None\n"
                "    response = yield Delete(kind, key, uid, propagation=policy)"
            ),
        ),
    ),
    is_benchmark=True,
)
