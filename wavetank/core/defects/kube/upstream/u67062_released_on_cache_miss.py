"""U67062: The PersistentVolume controller releases and deletes a volume whose PVC is not yet in
its cache.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U67062",
    name="volumes-released-on-cache-miss",
    title="The PersistentVolume controller releases and deletes a volume whose PVC is not "
    "yet in its cache.",
    source="kubernetes/kubernetes pull 67062",
    model="kube",
    breaks=("pv_not_released_while_pvc_exists",),
    faults="the binder's claim informer lags behind its volume informer",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.persistent_volume",
            "_sync_volume",
            "response: Response = yield Get(PersistentVolumeClaim.kind, key)",
            "response: Response = Response(404)",
        ),
    ),
    is_benchmark=True,
)
