"""A pod requests admin access to three devices, and the node has two."""

from benchmarks.release_notes.witnesses.requests_support import device_objects
from tests.core.defects.upstream.batch_support import Run


def harm() -> str | None:
    request = {"exactly": {"deviceClassName": "gpu", "count": 3, "adminAccess": True}}
    run = Run(*device_objects(request), nodes=1, controllers=("scheduler",))
    run.rounds(2)
    if run.get("Pod", "default/web").spec.node_name:
        return "the pod is bound to a node with too few devices"
    return None
