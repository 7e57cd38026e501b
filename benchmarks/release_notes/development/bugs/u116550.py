"""U116550: A binding that was decided for a deleted pod is applied to its successor."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U116550",
    name="binding-ignores-uid",
    title="A binding that was decided for a deleted pod is applied to its successor.",
    source="kubernetes/kubernetes pull 116550",
    model="kube",
    breaks=(),
    faults="a pod is recreated while its binding is in flight",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.updates",
            "binding_error",
            "uid is not None and uid != pod.metadata.uid",
            "False",
        ),
        SourceEdit(
            "wavetank.model.apiserver.subresources", "bind_pod", 'metadata.get("uid", "")', '""'
        ),
    ),
    is_benchmark=True,
)
