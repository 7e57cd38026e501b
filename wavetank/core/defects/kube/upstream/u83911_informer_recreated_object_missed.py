"""U83911: An informer that relists while an object is deleted and recreated reports only the
deletion.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U83911",
    name="informer-recreated-object-missed",
    title="An informer that relists while an object is deleted and recreated reports only "
    "the deletion.",
    source="kubernetes/kubernetes pull 83911",
    model="kube",
    breaks=("informer_caches_converge",),
    faults="an object is deleted and recreated around a broken watch",
    edits=(
        SourceEdit(
            "wavetank.model.cluster.informers",
            "relist",
            "current = _build_shared_cache(cache.list(stream))",
            (
                "current = _build_shared_cache(cache.list(stream))\n"
                "    for key, known in before.items():\n"
                "        fresh = current.get(key)\n"
                "        if fresh and fresh.obj.metadata.uid != known.obj.metadata.uid:\n"
                "            current = current.discard(key)"
            ),
        ),
    ),
    is_benchmark=True,
)
