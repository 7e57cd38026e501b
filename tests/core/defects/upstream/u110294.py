"""A Job whose pod keeps running has a deadline of 30 seconds."""

from tests.core.defects.upstream.batch_support import Run, job
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.process_actions import CatchUp


def harm() -> str | None:
    work = job(activeDeadlineSeconds=30)
    run = Run(work, nodes=1, controllers=("job-controller", "scheduler"))
    for _ in range(9):
        run.do(PassTime(10))
        run.attempt(*map(CatchUp, run.plane.names * 3))
    status = run.get("Job", "default/work").status
    if status.active:
        return f"the pod is active {run.plane.clock - status.start_time} seconds after the start"
    return None
