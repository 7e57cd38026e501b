"""U114086: The API server accepts an ephemeral container for a static pod."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U114086",
    name="ephemeral-container-on-static-pod",
    title="The API server accepts an ephemeral container for a static pod.",
    source="kubernetes/kubernetes pull 114086",
    model="kube",
    breaks=(),
    faults="a client adds an ephemeral container to a mirror pod",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.pod_subresources",
            "prepare_subresource_update",
            "MIRROR_ANNOTATION in pod.metadata.annotations",
            (
                "MIRROR_ANNOTATION in pod.metadata.annotations and subresource != "
                '"ephemeralcontainers"'
            ),
        ),
    ),
    is_benchmark=True,
)
