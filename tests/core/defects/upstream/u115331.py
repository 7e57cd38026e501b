"""The pending pod of a Job that replaces only failed pods is deleted."""

from tests.core.defects.upstream.nodes_support import Run
from wavetank.model.api.batch import JobSpec
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.config import batch_job
from wavetank.model.cluster.users import DeletePod


def harm() -> str | None:
    run = Run(
        batch_job(JobSpec(pod_replacement_policy="Failed")),
        controllers=("scheduler", "job-controller"),
        missing_images=("work:1",),
    )
    run.rounds(2)
    (first,) = run.plane.objects("Pod")
    run.do(DeletePod(key_of(first)))
    run.rounds(10)
    left = run.plane.object("Pod", key_of(first))
    if left is not None:
        return f"the deleted pod stays {left.status.phase}, and the Job never replaces it"
    return None
