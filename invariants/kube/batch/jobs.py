"""Jobs: pod counts, parallelism, indexes, status, completion and cleanup.

Sources: Kubernetes documentation (Jobs; Automatic Cleanup for Finished Jobs). Finished pods are
tracked from the writes to the API, never taken from the controller's counts. Failure and success
policies are covered by :mod:`invariants.kube.batch.job_policies`.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, history, sometimes, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.job_syncs import EXPECTATIONS_TIMEOUT
from wavetank.invariants.kube.oracle.jobs import (
    JOB_DOCS,
    expiry_time,
    interim_condition,
    is_managed_externally,
    is_scheduled,
    parse_indexes,
    terminal_condition,
    true_condition,
)
from wavetank.invariants.kube.oracle.late_events import a_pod_may_arrive_unexpected
from wavetank.invariants.kube.oracle.names import (
    COMPLETION_INDEX_ANNOTATION,
    JOB_CONTROLLER,
    JOB_TRACKING_FINALIZER,
    TERMINAL_PHASES,
    TTL_CONTROLLER,
)
from wavetank.invariants.kube.oracle.ownership import (
    created_dependent,
    has_orphans,
    is_controlled_by,
    selected_dependents,
)
from wavetank.invariants.kube.oracle.pod_health import stays_healthy
from wavetank.invariants.kube.oracle.pods import is_active, is_ready, is_terminal
from wavetank.invariants.kube.oracle.state import runs_controllers, stored
from wavetank.invariants.kube.oracle.volumes import is_claim_unavailable
from wavetank.invariants.plurals import format_count
from wavetank.invariants.triggers import about
from wavetank.model.api.batch import Job, JobStatus, UncountedTerminatedPods
from wavetank.model.api.kinds import store_prefix
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Create, Delete, UpdateStatus
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.etcd.mvcc import Store
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import EXIT_CODES
from wavetank.model.values import frozen
from wavetank.model.world import Action


@frozen
class FinishedPods:
    """The finished pods of Jobs, each as (Job UID, pod identifier).

    ``well`` holds the succeeded pods. ``badly`` holds the failed ones, including those deleted
    before they finished or before the controller knew that they had.
    """

    well: frozenset[tuple[str, str]] = frozenset()
    badly: frozenset[tuple[str, str]] = frozenset()


def _initial_finished_pods(plane: ControlPlane) -> FinishedPods:
    """Return the initial value. Warm-up is not observed, so the Jobs' own counts are trusted."""
    succeeded: set[tuple[str, str]] = set()
    failed: set[tuple[str, str]] = set()
    for job in plane.objects(Job.kind):
        for pods, count in zip((succeeded, failed), _reported_counts(job.status), strict=True):
            pods.update((job.metadata.uid, f"at first {number}") for number in range(count))
    for pod in plane.objects(Pod.kind):
        owner, phase = controller_of(pod), pod.status.phase
        is_over = phase in ("Succeeded", "Failed") or is_deleting(pod)
        if owner is not None and is_over and JOB_TRACKING_FINALIZER in pod.metadata.finalizers:
            (succeeded if phase == "Succeeded" else failed).add((owner.uid, pod.metadata.uid))
    return FinishedPods(frozenset(succeeded), frozenset(failed))


@ghost(
    "kube",
    start=_initial_finished_pods,
    sees=(ApiEvent, ReconcileBegan, Asked),
    by=(JOB_CONTROLLER,),
    of=(Pod.kind,),
)
def ended_pods(
    known: FinishedPods,
    before: ControlPlane,
    seen: ApiEvent | ReconcileBegan | Asked,
    after: ControlPlane,
) -> FinishedPods:
    """The pods of Jobs that have finished or were deleted."""
    if isinstance(seen, ReconcileBegan):
        return (
            _record_recounted_pods(known, seen, before)
            if seen.process.startswith(JOB_CONTROLLER)
            else known
        )
    if isinstance(seen, Asked):
        return (
            _record_deleted_pod(known, seen) if seen.process.startswith(JOB_CONTROLLER) else known
        )
    if seen.kind != Pod.kind:
        return known
    owner = controller_of(seen.obj)
    if owner is None or owner.kind != Job.kind:
        return known
    metadata, phase = seen.obj.metadata, seen.obj.status.phase
    if seen.verb == "updated" and controller_of(seen.before) != owner:
        known = _record_adopted_pod(known, owner.uid, seen)
    entry = (owner.uid, metadata.uid)
    if phase == "Succeeded":
        known = known if entry in known.well else evolve(known, well=known.well | {entry})
        if not (seen.by.startswith(JOB_CONTROLLER) and isinstance(seen.request, Delete)):
            return known
    has_failed = phase == "Failed" or is_deleting(seen.obj) or seen.verb == "deleted"
    if not has_failed or entry in known.badly:
        return known
    return evolve(known, badly=known.badly | {entry})


def _record_adopted_pod(known: FinishedPods, job_uid: str, seen: ApiEvent) -> FinishedPods:
    """Allow a Job to count a finished pod again if it adopts it again (``getPodsForJob``)."""
    again = {(job_uid, f"{seen.uid} adopted at {seen.resource_version}")}
    succeeded, failed = (
        each | again if (job_uid, seen.uid) in each else each for each in (known.well, known.badly)
    )
    return FinishedPods(succeeded, failed)


def _record_deleted_pod(known: FinishedPods, seen: Asked) -> FinishedPods:
    """Count a pod that the Job controller deletes as failed, whatever its phase is by now."""
    pod = seen.view.get(Pod, seen.request.key) if isinstance(seen.request, Delete) else None
    job = seen.view.get(Job, str(seen.key))
    if pod is None or job is None:
        return known
    return evolve(known, badly=known.badly | {(job.metadata.uid, pod.metadata.uid)})


def _record_recounted_pods(
    known: FinishedPods, seen: ReconcileBegan, plane: ControlPlane
) -> FinishedPods:
    """Allow a controller that restarts from a stale list to count finalized pods again.

    The real controller does the same (kubernetes/kubernetes issue 59848).
    """
    job = seen.view.get(Job, str(seen.key))
    if job is None or job.metadata.uid in seen.memory:
        return known
    tracked = {
        p.metadata.uid
        for p in plane.objects(Pod.kind)
        if JOB_TRACKING_FINALIZER in p.metadata.finalizers
    }
    for pod in seen.view.managed_by(Pod, job.metadata.uid):
        if JOB_TRACKING_FINALIZER in pod.metadata.finalizers and pod.metadata.uid not in tracked:
            entry = job.metadata.uid, pod.metadata.uid
            again = {(entry[0], f"{entry[1]} again")}
            succeeded, failed = (
                each | again if entry in each else each for each in (known.well, known.badly)
            )
            known = FinishedPods(succeeded, failed)
    return known


def _updated_jobs(observed: tuple[ApiEvent, ...]) -> Iterator[tuple[str, Job, JobStatus]]:
    """Yield (description, Job, previous status) for each Job update."""
    for seen in observed:
        if seen.kind == Job.kind and seen.verb == "updated":
            yield f"Job {seen.key}", seen.obj, seen.before.status


def _reported_counts(status: JobStatus) -> tuple[int, int]:
    """Return the (succeeded, failed) counts, including uncountedTerminatedPods."""
    uncounted = status.uncounted_terminated_pods or UncountedTerminatedPods()
    return status.succeeded + len(uncounted.succeeded), status.failed + len(uncounted.failed)


def _has_condition(status: JobStatus, type: str) -> bool:
    return true_condition(status, type) is not None


@transition(
    "kube",
    source=f"{JOB_DOCS}, tracking with finalizers; kubernetes/kubernetes issue 105200",
    sees=(ApiEvent,),
    ghosts=(ended_pods,),
    of=("Job",),
)
def a_job_counts_each_pod_once(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    ended: FinishedPods,
) -> Iterator[str]:
    """A Job never reports more succeeded or failed pods than there have been."""
    for name, job, _ in _updated_jobs(observed):
        uid, sums = job.metadata.uid, _reported_counts(job.status)
        for what, count, pods in (
            ("succeeded", sums[0], ended.well),
            ("failed", sums[1], ended.badly),
        ):
            actual = sum(owner == uid for owner, _ in pods)
            if count > actual:
                yield (
                    f"{name} reports {format_count(count, f'{what} pod')}, but only {actual} {what}"
                )


@transition(
    "kube",
    source=f"{JOB_DOCS}; kubernetes/kubernetes issue 78721",
    sees=(ApiEvent,),
    of=("Job",),
)
def what_a_job_has_counted_stays_counted(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A Job's succeeded and failed counts never decrease.

    Its Complete and Failed conditions are final and mutually exclusive. An Indexed Job that is
    scaled down forgets the successes of the indexes that it drops.
    """
    for name, job, was in _updated_jobs(observed):
        now, last = job.status, max(parse_indexes(was.completed_indexes), default=-1)
        was_scaled_down = job.spec.is_indexed and last >= (job.spec.completions or 0)
        for what, old, new in zip(
            ("succeeded", "failed"), _reported_counts(was), _reported_counts(now), strict=True
        ):
            if new < old and not (what == "succeeded" and was_scaled_down):
                yield f"the {what} count of {name} decreased from {old} to {new}"
        ends = [type for type in ("Complete", "Failed") if _has_condition(now, type)]
        if len(ends) > 1:
            yield f"{name} has both the Complete and the Failed condition"
        for type in ("Complete", "Failed"):
            if _has_condition(was, type) and type not in ends:
                yield f"{name} lost its {type} condition, which is final"


@transition(
    "kube",
    source=f"{JOB_DOCS}, parallel execution, backoff failure policy, termination",
    sees=(ApiEvent,),
    ghosts=(ended_pods,),
    of=("Job",),
)
def a_job_ends_for_a_reason(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    ended: FinishedPods,
) -> Iterator[str]:
    """A Job completes only with enough succeeded pods, and fails only for a limit that applies.

    The spec counts as it is when the outcome is first reported. A Job that completes by its success
    policy is exempt.
    """
    for name, job, was in _updated_jobs(observed):
        spec, uid = job.spec, job.metadata.uid
        if interim_condition(was) or terminal_condition(was):
            continue
        complete, failed = (
            true_condition(job.status, interim) or true_condition(job.status, terminal)
            for interim, terminal in (
                ("SuccessCriteriaMet", "Complete"),
                ("FailureTarget", "Failed"),
            )
        )
        if complete is not None and complete.reason != "SuccessPolicy":
            wanted = 1 if spec.completions is None else spec.completions
            actual = sum(owner == uid for owner, _ in ended.well)
            if actual < wanted:
                yield f"{name} is marked Complete with only {actual} of {wanted} completions"
        if failed is None:
            continue
        restarts = spec.template.spec.restart_policy == "OnFailure"
        if failed.reason == "BackoffLimitExceeded" and not restarts:
            actual = sum(owner == uid for owner, _ in ended.badly)
            if actual <= spec.backoff_limit:
                yield (
                    f"{name} failed with reason BackoffLimitExceeded after only "
                    f"{format_count(actual, 'pod failure')}, but backoffLimit={spec.backoff_limit}"
                )
        if failed.reason == "DeadlineExceeded" and spec.active_deadline_seconds is None:
            yield f"{name} failed with reason DeadlineExceeded, but has no activeDeadlineSeconds"


@history(
    "kube",
    source="job_controller.go: manageJob, expectations",
    unless=a_pod_may_arrive_unexpected,
    start=FrozenMap(),
    sees=(ReconcileBegan, Asked, Answered, ApiEvent),
    by=(JOB_CONTROLLER,),
    needs=runs_controllers(JOB_CONTROLLER),
)
def a_job_has_no_pods_too_many(
    hidden: FrozenMap[str, str], seen: ReconcileBegan | Asked | Answered | ApiEvent
) -> Generator[str, None, FrozenMap[str, str]]:
    """A Job creates no pod beyond its parallelism, counting created pods not yet in its cache.

    The controller cannot know that count after a crash or a failed create request. It also stops
    waiting after five minutes.
    """
    if isinstance(seen, ApiEvent):
        if seen.kind != Pod.kind or seen.by != JOB_CONTROLLER or seen.verb == "deleted":
            return hidden.discard(seen.key) if seen.verb == "deleted" else hidden
        owner = controller_of(seen.obj)
        is_created = seen.verb == "created" and owner is not None
        return hidden.set(seen.key, owner.uid) if is_created and owner is not None else hidden
    if seen.process != JOB_CONTROLLER:
        return hidden
    if isinstance(seen, Answered):
        return hidden if seen.response.ok else FrozenMap()
    if not seen.memory:
        return FrozenMap()
    job = seen.view.get(Job, str(seen.key))
    if job is None:
        return hidden
    uid = job.metadata.uid
    expected = seen.memory.get(uid)
    waited = 0 if expected is None else seen.view.now - expected.since
    if waited > EXPECTATIONS_TIMEOUT:
        return FrozenMap()
    hidden = FrozenMap(
        {key: job_uid for key, job_uid in hidden.items() if seen.view.get(Pod, key) is None}
    )
    if isinstance(seen, Asked) and isinstance(seen.request, Create):
        ended = ("Succeeded", "Failed")
        running = [
            p
            for p in selected_dependents(seen.view, job, Pod)
            if p.status.phase not in ended and not is_deleting(p)
        ]
        unseen = sum(job_uid == uid for job_uid in hidden.values())
        most = 1 if job.spec.parallelism is None else job.spec.parallelism
        if len(running) + unseen >= most:
            # a late event explains only an excess that the cache does not show
            yield about(
                uid if len(running) < most else None,
                f"{seen.sentence()}, exceeding parallelism={most}: its cache shows "
                f"{format_count(len(running), 'active pod')}, and it has created {unseen} more "
                "that the cache does not show yet",
            )
    return hidden


@history(
    "kube",
    source="Kubernetes documentation: Jobs, completion mode, tracking with finalizers",
    sees=(Asked,),
    by=("job-controller",),
)
def a_job_pod_has_work_of_its_own(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A new Job pod has the tracking finalizer and, if indexed, an index that is not done or in
    use.

    No pod is created for a Job that is suspended or being deleted.
    """
    found = created_dependent(seen)
    if found is None or not isinstance(found[0], Job):
        return
    job, pod = found
    prefix, spec = seen.sentence(), job.spec
    if JOB_TRACKING_FINALIZER not in pod.metadata.finalizers:
        yield (
            f"{prefix} without the finalizer {JOB_TRACKING_FINALIZER}, so the pod may never be "
            "counted"
        )
    if spec.suspend or is_deleting(job):
        yield f"{prefix}, although the Job is suspended or being deleted"
    index = pod.metadata.annotations.get(COMPLETION_INDEX_ANNOTATION, "")
    if not spec.is_indexed:
        if index:
            yield f"{prefix} with completion index {index}, but the Job is not Indexed"
        return
    if not index.isdecimal() or int(index) >= (spec.completions or 0):
        yield (
            f"{prefix} with invalid completion index {index or '(unset)'} "
            f"(completions={spec.completions})"
        )
        return
    if pod.metadata.generate_name != f"{job.metadata.name}-{index}-":
        yield f"{prefix}, but the pod's generateName does not contain its completion index {index}"
    is_done = int(index) in parse_indexes(job.status.completed_indexes)
    for other in selected_dependents(seen.view, job, Pod):
        if other.metadata.annotations.get(COMPLETION_INDEX_ANNOTATION) != index:
            continue
        phase = other.status.phase
        was_given_up = JOB_TRACKING_FINALIZER not in other.metadata.finalizers and not is_done
        if (phase == "Succeeded" and not was_given_up) or (
            phase not in TERMINAL_PHASES and not is_deleting(other)
        ):
            yield (
                f"{prefix} for completion index {index}, but pod {other.metadata.name} already "
                f"has that index and is {phase}"
            )


@frozen
class SyncWrites:
    """The writes of the current sync.

    - ``made``: the number of pods created.
    - ``deleted``: the keys of the pods deleted.
    - ``well``: whether every request succeeded.
    """

    made: int = 0
    deleted: tuple[str, ...] = ()
    well: bool = True


WritesByProcess = FrozenMap[str, SyncWrites]


@history(
    "kube",
    source="JobStatus: active, ready, terminating, startTime",
    start=WritesByProcess(),
    sees=(
        ReconcileBegan,
        Asked,
        Answered,
    ),
    by=(JOB_CONTROLLER,),
)
def a_job_tells_what_runs(
    syncs: WritesByProcess, seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, WritesByProcess]:
    """A Job's status counts its cached pods, plus those just created and minus those just deleted.

    A finished Job has no active or terminating pods. completionTime is set exactly when it is
    complete, and startTime unless it is suspended.
    """
    if isinstance(seen, ReconcileBegan):
        return syncs.discard(seen.process)
    request, done = seen.request, syncs.get(seen.process, SyncWrites())
    if isinstance(seen, Answered):
        deleted = (*done.deleted, request.key) if isinstance(request, Delete) else done.deleted
        made = done.made + isinstance(request, Create)
        return syncs.set(seen.process, SyncWrites(made, deleted, done.well and seen.response.ok))
    if not isinstance(request, UpdateStatus) or not isinstance(request.obj, Job) or not done.well:
        return syncs
    job, status = request.obj, request.obj.status
    if has_orphans(seen.view, job, Pod):
        return syncs
    owned = selected_dependents(seen.view, job, Pod)
    pods = [p for p in owned if not is_terminal(p)]
    staying = [pod for pod in pods if is_active(pod) and key_of(pod) not in done.deleted]
    expected = len(staying) + done.made, sum(map(is_ready, staying)), len(pods) - len(staying)
    reported = status.active, status.ready, status.terminating
    if reported != expected:
        yield (
            f"{seen.sentence()} with active={status.active}, ready={status.ready}, "
            f"terminating={status.terminating}; expected active={expected[0]}, "
            f"ready={expected[1]}, terminating={expected[2]}"
        )
    if terminal_condition(status) and any(expected):
        yield (
            f"{seen.sentence()}: the Job is marked finished while it still has active or "
            "terminating pods"
        )
    if (status.completion_time is None) != (true_condition(status, "Complete") is None):
        yield f"{seen.sentence()}: completionTime must be set if and only if the Job is Complete"
    if status.start_time is None and not job.spec.suspend:
        yield f"{seen.sentence()}: the Job is not suspended, but has no startTime"
    return syncs


def _is_expired(job: Job, now: int) -> bool:
    expiry = expiry_time(job)
    return expiry is not None and now >= expiry


@transition(
    "kube",
    source="Automatic Cleanup for Finished Jobs",
    sees=(Asked, Answered),
    by=(TTL_CONTROLLER,),
)
def a_job_is_kept_for_its_time(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[Asked | Answered, ...],
) -> Iterator[str]:
    """A finished Job is not deleted until ttlSecondsAfterFinished has passed.

    The controller must use a live read of the Job, because the TTL may have changed.
    """
    job = None
    for seen in (each for each in observed if each.process.startswith(TTL_CONTROLLER)):
        if isinstance(seen, Answered):
            job = seen.response.obj
        elif isinstance(seen.request, Delete) and not (
            isinstance(job, Job) and _is_expired(job, seen.view.now)
        ):
            yield f"{seen.sentence()} before ttlSecondsAfterFinished has expired"


@eventually(
    "kube",
    source="job_controller.go: syncOrphanPod; Suspending a Job",
    within=rounds_to_converge,
)
def a_job_leaves_nothing_behind(plane: ControlPlane) -> Iterator[str]:
    """Eventually no orphaned pod has the tracking finalizer, and expired Jobs are deleted.

    A Job's Suspended condition matches its spec, and a suspended Job has no active pods.
    """
    if JOB_CONTROLLER not in plane.processes:
        return
    jobs = {job.metadata.uid: job for job in plane.objects(Job.kind)}
    for pod in plane.objects(Pod.kind):
        owner = controller_of(pod)
        if JOB_TRACKING_FINALIZER in pod.metadata.finalizers and (
            owner is None or owner.uid not in jobs
        ):
            yield (
                f"pod {key_of(pod)} still has the finalizer {JOB_TRACKING_FINALIZER}, but no Job "
                "owns it"
            )
    for job in (each for each in jobs.values() if not is_deleting(each)):
        if TTL_CONTROLLER in plane.processes and _is_expired(job, plane.clock):
            yield (
                f"Job {key_of(job)} still exists, although "
                f"ttlSecondsAfterFinished={job.spec.ttl_seconds_after_finished} has expired"
            )
        is_suspended = true_condition(job.status, "Suspended") is not None
        is_open = not is_managed_externally(job) and not (
            terminal_condition(job.status) or interim_condition(job.status)
        )
        if is_open and (is_suspended != job.spec.suspend or (is_suspended and job.status.active)):
            yield (
                f"Job {key_of(job)} has suspend={str(job.spec.suspend).lower()}, but its status "
                f"has Suspended={is_suspended} and active={job.status.active}"
            )


def _rounds_to_complete(plane: ControlPlane) -> int:
    """Return the rounds needed to run the pods batch by batch, with failures in between."""
    batches = [
        -(-(job.spec.completions or 1) // max(1, job.spec.parallelism or 1))
        for job in plane.objects(Job.kind)
    ]
    return 150 + 3 * max(batches, default=0)


@eventually("kube", source=f"{JOB_DOCS}", within=_rounds_to_complete)
def a_job_comes_to_its_end(plane: ControlPlane) -> Iterator[str]:
    """A Job whose containers succeed eventually finishes, and its pods lose the tracking
    finalizer.

    A CronJob may always have a Job that has only just started, so those need not finish. Nor need
    a Job whose pod cannot get a node or its volumes.
    """
    if JOB_CONTROLLER not in plane.processes:
        return
    pods = plane.objects(Pod.kind)
    for job in (each for each in plane.objects(Job.kind) if not is_managed_externally(each)):
        owned = [pod for pod in pods if is_controlled_by(pod, job)]
        if any(_has_condition(job.status, type) for type in ("Complete", "Failed")):
            for pod in owned:
                if JOB_TRACKING_FINALIZER in pod.metadata.finalizers:
                    yield (
                        f"Job {key_of(job)} has finished, but its pod {key_of(pod)} still has the "
                        f"finalizer {JOB_TRACKING_FINALIZER}"
                    )
        elif _can_complete(plane, job) and all(
            pod.spec.node_name and not is_claim_unavailable(plane, pod) for pod in owned
        ):
            yield f"Job {key_of(job)} has not completed, although its containers exit successfully"


def _can_complete(plane: ControlPlane, job: Job) -> bool:
    """Return whether only the controller could keep the Job from completing."""
    spec, template = job.spec, job.spec.template
    is_unhealthy = not stays_healthy(plane, template.spec, job.metadata.namespace)
    is_stopped = spec.suspend or is_deleting(job) or spec.parallelism == 0 or is_scheduled(job)
    return not is_stopped and not is_unhealthy and EXIT_CODES not in template.annotations


@sometimes(
    "kube",
    source=JOB_DOCS,
    reads=stored,
    needs=lambda plane: any(plane.objects(Job.kind)),
)
def a_job_is_over(store: Store) -> bool:
    """A Job is complete or has failed."""
    jobs = (kv.value for kv in store.range(store_prefix(Job.kind)))
    return any(_has_condition(job.status, t) for job in jobs for t in ("Complete", "Failed"))
