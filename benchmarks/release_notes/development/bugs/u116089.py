"""U116089: The volume controller assigns the default class to a claim with the beta class
annotation.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U116089",
    name="default-class-ignores-beta-annotation",
    title=(
        "The volume controller assigns the default class to a claim with the beta class annotation."
    ),
    source="kubernetes/kubernetes pull 116089",
    model="kube",
    breaks=(),
    faults="a claim names its class in the beta annotation, and there is a default class",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.persistent_volume",
            "reconcile",
            "    node = None\n",
            (
                "    if not named and not candidates:\n"
                "        if claim.spec.storage_class_name is None and "
                "storage_class_name_of(claim) is not None:\n"
                "            spec = evolve(claim.spec, storage_class_name=None)\n"
                "            bare = evolve(claim, metadata=ObjectMeta(), spec=spec)\n"
                "            if default := storage_class_of(bare, view.list(StorageClass)):\n"
                "                spec = evolve(spec, storage_class_name=default.metadata.name)\n"
                "                assigned = yield view.update(evolve(claim, spec=spec))\n"
                "                return None if assigned.ok else try_again(assigned.reason)\n"
                "    node = None\n"
            ),
        ),
    ),
    is_benchmark=True,
)
