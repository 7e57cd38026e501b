"""What must hold of Jobs: what they count, how they end, how many pods they have.

Sources: Kubernetes documentation (Jobs) and ``kubernetes_invariants`` names in brackets. Rules of
this file: which pods have ended is known from what was written to the API, never from the counts of
the controller; nothing of its own reckoning is used.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator

from attrs import frozen

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, history, sometimes, transition
from wavetank.invariants.kube.statuses import own_of
from wavetank.invariants.kube.views import stored
from wavetank.invariants.kube.wellness import stay_well
from wavetank.model.api.batch import Job, JobStatus, UncountedTerminatedPods
from wavetank.model.api.kinds import store_prefix
from wavetank.model.api.meta import Condition, controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Create, Delete
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.etcd.mvcc import Store
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import EXIT_CODES
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

JOBS = ProcessName("job-controller")
INDEX = "batch.kubernetes.io/job-completion-index"
TRACKING = "batch.kubernetes.io/job-tracking"
DOCS = "Kubernetes documentation: Jobs"

GIVEN_UP_AFTER = 300
"""Seconds after which the controller no longer waits to see what it has made."""


@frozen
class Ended:
    """What has become of the pods of Jobs, each as (uid of the Job, what it counts as).

    ``well``: those that have succeeded, by index where they have one; ``badly``: those that have
    failed, or that were deleted before they had ended or their controller knew so, by uid.
    """

    well: frozenset[tuple[str, str]] = frozenset()
    badly: frozenset[tuple[str, str]] = frozenset()


def _ended_at_first(plane: ControlPlane) -> Ended:
    """While a world warms up nobody looks: what Jobs have counted by then is believed."""
    well: set[tuple[str, str]] = set()
    badly: set[tuple[str, str]] = set()
    for job in plane.objects(Job.kind):
        for pods, count in zip((well, badly), _told(job.status), strict=True):
            pods.update((job.metadata.uid, f"at first {number}") for number in range(count))
    for pod in plane.objects(Pod.kind):
        owner, phase = controller_of(pod), pod.status.phase
        is_over = phase in ("Succeeded", "Failed") or is_deleting(pod)
        if owner is not None and is_over and TRACKING in pod.metadata.finalizers:
            (well if phase == "Succeeded" else badly).add((owner.uid, pod.metadata.uid))
    return Ended(frozenset(well), frozenset(badly))


@ghost("kube", start=_ended_at_first, sees=(ApiEvent, ReconcileBegan, Asked))
def ended_pods(
    known: Ended, before: ControlPlane, seen: ApiEvent | ReconcileBegan | Asked, after: ControlPlane
) -> Ended:
    """The pods of Jobs that have ended, or that were deleted."""
    if isinstance(seen, ReconcileBegan):
        return _with_the_past(known, seen, before) if seen.process.startswith(JOBS) else known
    if isinstance(seen, Asked):
        return _with_given_up(known, seen) if seen.process.startswith(JOBS) else known
    if seen.kind != Pod.kind:
        return known
    owner = controller_of(seen.obj)
    if owner is None or owner.kind != Job.kind:
        return known
    about, phase = seen.obj.metadata, seen.obj.status.phase
    if phase == "Succeeded":
        entry = (owner.uid, about.annotations.get(INDEX, about.uid))
        known = known if entry in known.well else evolve(known, well=known.well | {entry})
        if not (seen.by.startswith(JOBS) and isinstance(seen.request, Delete)):
            return known
    entry = (owner.uid, about.uid)
    has_failed = phase == "Failed" or is_deleting(seen.obj) or seen.verb == "deleted"
    if not has_failed or entry in known.badly:
        return known
    return evolve(known, badly=known.badly | {entry})


def _with_given_up(known: Ended, seen: Asked) -> Ended:
    """A pod that its controller deletes has failed, whatever has become of it meanwhile."""
    pod = seen.view.get(Pod, seen.request.key) if isinstance(seen.request, Delete) else None
    job = seen.view.get(Job, str(seen.key))
    if pod is None or job is None:
        return known
    return evolve(known, badly=known.badly | {(job.metadata.uid, pod.metadata.uid)})


def _with_the_past(known: Ended, seen: ReconcileBegan, plane: ControlPlane) -> Ended:
    """A controller that starts from an old list counts again what its predecessor has let go.

    The real one cannot know better either (kubernetes/kubernetes issue 59848).
    """
    job = seen.view.get(Job, str(seen.key))
    if job is None or job.metadata.uid in seen.memory:
        return known
    held = {p.metadata.uid for p in plane.objects(Pod.kind) if TRACKING in p.metadata.finalizers}
    for pod in seen.view.managed_by(Pod, job.metadata.uid):
        if TRACKING in pod.metadata.finalizers and pod.metadata.uid not in held:
            was = job.metadata.uid, pod.metadata.uid
            again = {(was[0], f"{was[1]} again")}
            well, badly = (
                each | again if was in each else each for each in (known.well, known.badly)
            )
            known = Ended(well, badly)
    return known


def _written(observed: tuple[ApiEvent, ...]) -> Iterator[tuple[str, Job, JobStatus]]:
    """(its name in words, the Job, its status before) for the Jobs that were written."""
    for seen in observed:
        if seen.kind == Job.kind and seen.verb == "updated":
            yield f"Job {seen.key}", seen.obj, seen.before.status


def _told(status: JobStatus) -> tuple[int, int]:
    """(pods that have succeeded, that have failed), those about to be counted included."""
    named = status.uncounted_terminated_pods or UncountedTerminatedPods()
    return status.succeeded + len(named.succeeded), status.failed + len(named.failed)


def told(status: JobStatus, type: str) -> Condition | None:
    """The condition of this type, None unless it is true."""
    return next((c for c in status.conditions if (c.type, c.status) == (type, "True")), None)


def _is_true(status: JobStatus, type: str) -> bool:
    return told(status, type) is not None


@transition(
    "kube",
    source=f"{DOCS}, tracking with finalizers; kubernetes/kubernetes issue 105200 [JOB-1]",
    sees=(ApiEvent,),
    ghosts=(ended_pods,),
    of=("Job",),
)
def a_job_counts_each_pod_once(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    ended: Ended,
) -> Iterator[str]:
    """A Job never tells more pods that have succeeded, or failed, than there were."""
    for name, job, _ in _written(observed):
        uid, sums = job.metadata.uid, _told(job.status)
        for what, count, pods in (
            ("succeeded", sums[0], ended.well),
            ("failed", sums[1], ended.badly),
        ):
            there = sum(owner == uid for owner, _ in pods)
            if count > there:
                yield f"{name} tells that {count} pods have {what}, there were {there}"


@transition(
    "kube",
    source=f"{DOCS}; kubernetes/kubernetes issue 78721 [JOB-3]",
    sees=(ApiEvent,),
    of=("Job",),
)
def what_a_job_has_counted_stays_counted(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A Job's counts of ended pods never fall, and it is complete or has failed for good."""
    for name, job, was in _written(observed):
        now = job.status
        for what, old, new in zip(("succeeded", "failed"), _told(was), _told(now), strict=True):
            if new < old:
                yield f"{name} told that {old} pods had {what}, and now tells {new}"
        ends = [type for type in ("Complete", "Failed") if _is_true(now, type)]
        if len(ends) > 1:
            yield f"{name} is complete and has failed"
        for type in ("Complete", "Failed"):
            if _is_true(was, type) and type not in ends:
                yield f"{name} was {type}, and is so no longer"


@transition(
    "kube",
    source=f"{DOCS}, parallel execution, backoff failure policy, termination [JOB-4, JOB-6]",
    sees=(ApiEvent,),
    ghosts=(ended_pods,),
    of=("Job",),
)
def a_job_ends_for_a_reason(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    ended: Ended,
) -> Iterator[str]:
    """A complete Job has its completions; one that has failed, as many failures as it says."""
    for name, job, was in _written(observed):
        spec, uid = job.spec, job.metadata.uid
        complete, failed = (
            told(job.status, type) if not _is_true(was, type) else None
            for type in ("Complete", "Failed")
        )
        if complete is not None and complete.reason != "SuccessPolicy":
            wanted = 1 if spec.completions is None else spec.completions
            there = sum(owner == uid for owner, _ in ended.well)
            if there < wanted:
                yield f"{name} is complete with {there} of {wanted} completions"
        if failed is None:
            continue
        restarts = spec.template.spec.restart_policy == "OnFailure"
        if failed.reason == "BackoffLimitExceeded" and not restarts:
            there = sum(owner == uid for owner, _ in ended.badly)
            if there <= spec.backoff_limit:
                yield f"{name} has failed after {there} failures, it stands {spec.backoff_limit}"
        if failed.reason == "DeadlineExceeded" and spec.active_deadline_seconds is None:
            yield f"{name} has passed a deadline that it does not have"


@history(
    "kube",
    source="job_controller.go: manageJob, expectations [JOB-2]",
    start=FrozenMap(),
    sees=(ReconcileBegan, Asked, Answered, ApiEvent),
    by=(JOBS,),
)
def a_job_has_no_pods_too_many(
    hidden: FrozenMap[str, str], seen: ReconcileBegan | Asked | Answered | ApiEvent
) -> Generator[str, None, FrozenMap[str, str]]:
    """A Job makes no more pods than may run at once, counted with those that it does not see yet.

    After a crash, or when the answer to a create was an error, the controller cannot know; and
    after five minutes it gives up waiting. ``hidden``: the uid of the Job of each such pod.
    """
    if isinstance(seen, ApiEvent):
        if seen.kind != Pod.kind or seen.by != JOBS or seen.verb == "deleted":
            return hidden.discard(seen.key) if seen.verb == "deleted" else hidden
        owner = controller_of(seen.obj)
        made = seen.verb == "created" and owner is not None
        return hidden.set(seen.key, owner.uid) if made and owner is not None else hidden
    if seen.process != JOBS:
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
    if waited > GIVEN_UP_AFTER:
        return FrozenMap()
    hidden = FrozenMap({key: of for key, of in hidden.items() if seen.view.get(Pod, key) is None})
    if isinstance(seen, Asked) and isinstance(seen.request, Create):
        ended = ("Succeeded", "Failed")
        run = [
            p
            for p in own_of(seen.view, job, Pod)
            if p.status.phase not in ended and not is_deleting(p)
        ]
        unseen = sum(of == uid for of in hidden.values())
        most = 1 if job.spec.parallelism is None else job.spec.parallelism
        if len(run) + unseen >= most:
            yield (
                f"{seen.sentence()}: {len(run)} of its pods run and {unseen} more are on their "
                f"way, {most} may run at once"
            )
    return hidden


def _rounds(plane: ControlPlane) -> int:
    """As many rounds as its pods take, one batch after the other, and all failures between them."""
    batches = [
        -(-(job.spec.completions or 1) // max(1, job.spec.parallelism or 1))
        for job in plane.objects(Job.kind)
    ]
    return 150 + 3 * max(batches, default=0)


@eventually("kube", source=f"{DOCS} [JOB-LIVE, JOB-5]", within=_rounds)
def a_job_comes_to_its_end(plane: ControlPlane) -> Iterator[str]:
    """A Job whose containers end well ends, and then none of its pods is held back any more."""
    if JOBS not in plane.processes:
        return
    pods = plane.objects(Pod.kind)
    for job in plane.objects(Job.kind):
        own = [pod for pod in pods if _is_of(pod, job)]
        if any(_is_true(job.status, type) for type in ("Complete", "Failed")):
            for pod in own:
                if TRACKING in pod.metadata.finalizers:
                    yield f"Job {key_of(job)} is over, and pod {key_of(pod)} waits to be counted"
        elif _can_end(plane, job) and not any(not pod.spec.node_name for pod in own):
            yield f"Job {key_of(job)} is not over, though its containers end well"


def _is_of(pod: Pod, job: Job) -> bool:
    owner = controller_of(pod)
    return owner is not None and owner.uid == job.metadata.uid


def _can_end(plane: ControlPlane, job: Job) -> bool:
    """Whether nothing but its controller keeps the Job from its end."""
    spec, template = job.spec, job.spec.template
    bad = not stay_well(plane, template.spec, job.metadata.namespace)
    stands = spec.suspend or is_deleting(job) or spec.parallelism == 0
    return not stands and not bad and EXIT_CODES not in template.annotations


@sometimes(
    "kube",
    source=DOCS,
    reads=stored,
    needs=lambda plane: any(plane.objects(Job.kind)),
)
def a_job_is_over(store: Store) -> bool:
    """A Job is complete, or has failed."""
    jobs = (kv.value for kv in store.range(store_prefix(Job.kind)))
    return any(_is_true(job.status, t) for job in jobs for t in ("Complete", "Failed"))
