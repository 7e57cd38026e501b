"""The controller sees the deletion of a pending pod a minute late."""

from tests.core.defects.upstream.batch_support import Run, job
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.users import DeletePod


def harm() -> str | None:
    run = Run(job(), controllers=("job-controller",))
    run.rounds(1)
    run.do(
        DeletePod(f"default/{run.objects('Pod')[0].metadata.name}"),
        PassTime(60),
        CatchUp("job-controller"),
    )
    if len(run.created("Pod")) == 1:
        return "the pod is not replaced although its backoff of ten seconds has passed"
    return None
