"""A Job in backoff is deleted and recreated before the controller syncs it."""

from benchmarks.release_notes.witnesses.requests_support import deliver_events
from tests.core.defects.upstream.batch_support import Run, job
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.users import Apply, DeleteObject


def harm() -> str | None:
    work = job(exit_codes="1")
    run = Run(work, edits=(work,), nodes=1, controllers=("job-controller", "scheduler"))
    run.rounds(12)
    before = len(run.created("Pod"))
    run.do(DeleteObject("Job default/work"), Apply("Job default/work"))
    deliver_events(run, "job-controller", "Job")
    run.attempt(CatchUp("job-controller"))
    if len(run.created("Pod")) == before:
        return "the new Job waits before it creates its first pod"
    return None
