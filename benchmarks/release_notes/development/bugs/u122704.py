"""U122704: The volume controller keeps trying to give the default class to a claim that wants
none.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U122704",
    name="default-class-for-empty-class",
    title=(
        "The volume controller keeps trying to give the default class to a claim that wants none."
    ),
    source="kubernetes/kubernetes pull 122704",
    model="kube",
    breaks=(),
    faults="an unbound claim has an empty storageClassName, and there is a default class",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.persistent_volume",
            "reconcile",
            "    node = None\n",
            (
                "    if not named and not candidates:\n"
                '        if storage_class_name_of(claim) == claim.spec.storage_class_name == "":\n'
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
