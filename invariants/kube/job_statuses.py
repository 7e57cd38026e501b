"""What a Job tells of its pods, and what is left of it in the end.

Sources: Kubernetes documentation (Jobs; Automatic Cleanup for Finished Jobs). Rules of this file:
pods are counted here anew, from what the controller saw and what it has asked for since.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator

from attrs import frozen

from wavetank.invariants.invariant import eventually, history, transition
from wavetank.invariants.kube.jobs import JOBS, told
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import counts, has_ended, is_ready
from wavetank.invariants.kube.statuses import has_orphans, own_of
from wavetank.model.api.batch import Job
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Create, Delete, UpdateStatus
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Action

TRACKING = "batch.kubernetes.io/job-tracking"
CLEANER = "ttl-after-finished-controller"


@frozen
class Done:
    """What a sync has done: pods ``made``, keys of those ``deleted``; whether all went ``well``."""

    made: int = 0
    deleted: tuple[str, ...] = ()
    well: bool = True


Syncs = FrozenMap[str, Done]


@history(
    "kube",
    source="JobStatus: active, ready, terminating, startTime [JOB-2]",
    start=Syncs(),
    sees=(
        ReconcileBegan,
        Asked,
        Answered,
    ),
    by=(JOBS,),
)
def a_job_tells_what_runs(
    syncs: Syncs, seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, Syncs]:
    """A Job tells the pods that it sees, with those just made, without those just deleted."""
    if isinstance(seen, ReconcileBegan):
        return syncs.discard(seen.process)
    request, done = seen.request, syncs.get(seen.process, Done())
    if isinstance(seen, Answered):
        deleted = (*done.deleted, request.key) if isinstance(request, Delete) else done.deleted
        made = done.made + isinstance(request, Create)
        return syncs.set(seen.process, Done(made, deleted, done.well and seen.response.ok))
    if not isinstance(request, UpdateStatus) or not isinstance(request.obj, Job) or not done.well:
        return syncs
    job, status = request.obj, request.obj.status
    if has_orphans(seen.view, job, Pod):
        return syncs
    own = own_of(seen.view, job, Pod)
    pods = [p for p in own if not has_ended(p)]
    staying = [pod for pod in pods if counts(pod) and key_of(pod) not in done.deleted]
    there = len(staying) + done.made, sum(map(is_ready, staying)), len(pods) - len(staying)
    said = status.active, status.ready, status.terminating
    if said != there:
        yield f"{seen.sentence()}: active, ready and terminating are {there}, it says {said}"
    if _ended_at(job) is not None and any(there):
        yield f"{seen.sentence()}: it is over, and not all of its pods are"
    if (status.completion_time is None) != (told(status, "Complete") is None):
        yield f"{seen.sentence()}: a completionTime is for Jobs that are complete, and all of them"
    if status.start_time is None and not job.spec.suspend:
        yield f"{seen.sentence()}: it has begun, and does not say when"
    return syncs


def _ended_at(job: Job) -> int | None:
    ended = told(job.status, "Complete") or told(job.status, "Failed")
    return None if ended is None else ended.last_transition_time or 0


def _is_expired(job: Job, now: int) -> bool:
    ended, keep = _ended_at(job), job.spec.ttl_seconds_after_finished
    return ended is not None and keep is not None and now >= ended + keep


@transition(
    "kube", source="Automatic Cleanup for Finished Jobs", sees=(Asked, Answered), by=(CLEANER,)
)
def a_job_is_kept_for_its_time(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[Asked | Answered, ...],
) -> Iterator[str]:
    """A Job is cleared away no sooner than ttlSecondsAfterFinished after its end, by what the API
    server has just said of it: the time may have been changed."""
    job = None
    for seen in (each for each in observed if each.process.startswith(CLEANER)):
        if isinstance(seen, Answered):
            job = seen.response.obj
        elif isinstance(seen.request, Delete) and not (
            isinstance(job, Job) and _is_expired(job, seen.view.now)
        ):
            yield f"{seen.sentence()} before its time"


@eventually(
    "kube",
    source="job_controller.go: syncOrphanPod; Suspending a Job [JOB-5]",
    within=rounds_to_rest,
)
def a_job_leaves_nothing_behind(plane: ControlPlane) -> Iterator[str]:
    """No pod is held for a Job that is not its own, none runs for one that is suspended.

    One whose time is over is gone.
    """
    if JOBS not in plane.processes:
        return
    jobs = {job.metadata.uid: job for job in plane.objects(Job.kind)}
    for pod in plane.objects(Pod.kind):
        owner = controller_of(pod)
        if TRACKING in pod.metadata.finalizers and (owner is None or owner.uid not in jobs):
            yield f"pod {key_of(pod)} waits to be counted, and has no Job"
    for job in (each for each in jobs.values() if not is_deleting(each)):
        if CLEANER in plane.processes and _is_expired(job, plane.clock):
            yield f"Job {key_of(job)} is still there after its time"
        rests = told(job.status, "Suspended") is not None
        if _ended_at(job) is None and (rests != job.spec.suspend or (rests and job.status.active)):
            yield f"Job {key_of(job)} has suspend {job.spec.suspend}, and its status says otherwise"
