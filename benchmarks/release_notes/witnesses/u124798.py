"""A pod of another controller has the tracking finalizer, and is deleted."""

from tests.core.defects.upstream.batch_support import Run, job, pod
from wavetank.model.cluster.users import DeletePod


def harm() -> str | None:
    owner = {
        "apiVersion": "example.com/v1",
        "kind": "Task",
        "name": "task",
        "uid": "uid-9000",
        "controller": True,
    }
    web = pod(
        "web", {"finalizers": ["batch.kubernetes.io/job-tracking"], "ownerReferences": [owner]}
    )
    run = Run(job(suspend=True), web, controllers=("job-controller",))
    run.do(DeletePod("default/web"))
    run.rounds(2)
    if run.get("Pod", "default/web") is None:
        return "the pod is gone before its own controller has counted it"
    return None
