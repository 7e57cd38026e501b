"""A Job and its pod are deleted, and the write that removes the pod's finalizer fails once."""

from tests.core.defects.upstream.batch_support import Run, job
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.failures import RefuseWrite
from wavetank.model.cluster.process_actions import Receive, Reconcile
from wavetank.model.cluster.users import DeleteObject, DeletePod


def harm() -> str | None:
    jobs = "job-controller"
    run = Run(job(), controllers=(jobs, "batch-garbage-collector"))
    run.rounds(1)
    run.do(PassTime(310))
    run.rounds(1)
    (first,) = run.objects("Pod")
    run.do(DeletePod(key_of(first), force=True), DeleteObject("Job default/work"))
    run.fill_watch_cache()
    run.do(Receive(f"{jobs}/Pod"), Receive(f"{jobs}/Job"), Reconcile(jobs), RefuseWrite(jobs))
    run.rounds(3)
    run.do(PassTime(310))
    run.rounds(1)
    for left in run.objects("Pod"):
        return f"pod {key_of(left)} is stuck terminating with finalizers {left.metadata.finalizers}"
    return None
