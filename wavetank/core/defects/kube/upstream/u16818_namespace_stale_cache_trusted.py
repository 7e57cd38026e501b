"""U16818: The namespace controller empties a namespace by its cached state, without reading the
latest one.
"""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U16818",
    name="namespace-stale-cache-trusted",
    title="The namespace controller empties a namespace by its cached state, without "
    "reading the latest one.",
    source="kubernetes/kubernetes pull 16818",
    model="kube",
    breaks=("namespace_emptied_only_when_terminating",),
    faults="a namespace is recreated while the controller's cache is stale",
    edits=(
        SourceEdit(
            "wavetank.model.controllers.namespace",
            "reconcile",
            "live: Response = yield Get(Namespace.kind, key)",
            "live = Response(obj=cached, resource_version=view.resource_version(cached))",
        ),
    ),
    is_benchmark=True,
)
