"""A Job with a ready pod is suspended."""

from benchmarks.release_notes.witnesses.requests_support import deliver_events
from tests.core.defects.upstream.batch_support import Run, job
from wavetank.model.cluster.edit_operations import PatchObject
from wavetank.model.cluster.edits import ObjectPatch
from wavetank.model.cluster.process_actions import CatchUp, Reconcile


def harm() -> str | None:
    patch = ObjectPatch("Job", "default/work", {"spec": {"suspend": True}})
    run = Run(job(), nodes=1, controllers=("job-controller", "scheduler"), patches=(patch,))
    run.attempt(*map(CatchUp, run.plane.names * 4))
    run.do(PatchObject(0, "default/work", patch.summary()))
    deliver_events(run, "job-controller", "Job")
    run.do(Reconcile("job-controller"))
    run.send("job-controller")
    status = run.get("Job", "default/work").status
    assert not status.active
    if not status.terminating:
        return "the deleted pod is counted as neither active nor terminating"
    return None
