"""The controller sees its pod lose the finalizer before it sees the Job's final status."""

from benchmarks.release_notes.witnesses.requests_support import deliver_events
from tests.core.defects.upstream.batch_support import Run, job
from wavetank.model.cluster.containers import FinishContainer
from wavetank.model.cluster.process_actions import CatchUp, Reconcile


def harm() -> str | None:
    run = Run(
        job(),
        nodes=1,
        controllers=("job-controller", "scheduler"),
        stale_controller_consistency=False,
    )
    run.attempt(*map(CatchUp, run.plane.names * 4))
    run.do(FinishContainer(f"default/{run.objects('Pod')[0].metadata.name}"), CatchUp("kubelet-n1"))
    for _ in range(2):
        deliver_events(run, "job-controller", "Pod")
        run.do(Reconcile("job-controller"))
        run.send("job-controller")
    assert run.get("Job", "default/work").status.completion_time is not None
    if len(run.created("Pod")) > 1:
        return "a second pod is created for the completed Job"
    return None
