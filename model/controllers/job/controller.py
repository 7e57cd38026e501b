"""Job sync: creates and deletes pods, counts finished pods, and sets the Job's conditions.

Models ``syncJob`` and ``trackJobStatusAndRemoveFinalizers`` (pkg/controller/job/job_controller.go).
A finished pod is counted in three steps: its UID is added to ``uncountedTerminatedPods``, its
finalizer is removed, and the UID is replaced by a counter increment. It is therefore counted
exactly once, even if the sync is interrupted between steps (kubernetes/kubernetes#105200).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from wavetank.model.api.batch import CronJob, Job, JobStatus, UncountedTerminatedPods
from wavetank.model.api.meta import (
    Condition,
    condition,
    controller_of,
    is_deleting,
    key_of,
    names_in_key,
)
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Response, UpdateStatus
from wavetank.model.client.controller import Controller, WatchEvent, key_of_owner, owner_key
from wavetank.model.client.effects import (
    Ask,
    Recall,
    Reconciled,
    Reconciling,
    Remember,
    again_after,
)
from wavetank.model.client.view import View
from wavetank.model.controllers.adoption import claim, keys_for_orphan
from wavetank.model.controllers.expectations import may_sync_pods, owner_uid, with_expiry
from wavetank.model.controllers.job.conditions import (
    COMES_TO,
    completed,
    is_finished,
    seconds_left,
    verdict,
    with_end,
    with_told,
)
from wavetank.model.controllers.job.failures import (
    back_off,
    counts,
    finished_at,
    has_failed,
    index_failures,
)
from wavetank.model.controllers.job.indexes import format_indexes, index_of
from wavetank.model.controllers.job.memory import (
    Known,
    forget,
    known_of,
    observe,
    patience,
    remember,
    with_ends,
    without_let_go,
)
from wavetank.model.controllers.job.pod_counts import (
    TRACKING,
    Tally,
    is_tracked,
    tally,
    uncounted_in,
)
from wavetank.model.controllers.job.pods import (
    create_pods,
    delete_active,
    delete_surplus,
    missing,
    new_pod,
    pending_indexes,
    stop_tracking,
    surplus,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program, program
from wavetank.model.semantic_types import ProcessName
from wavetank.model.values import frozen

MANAGER = "kubernetes.io/job-controller"
"""This controller's ``managedBy`` value. Jobs with another value, and their pods, are skipped."""

MOST_UNCOUNTED = 500
"""Maximum number of pods added to ``uncountedTerminatedPods`` in one sync."""


@frozen
class Managed:
    """Result of creating and deleting a Job's pods.

    - ``active``, ``ready``, ``terminating``: the best known pod counts.
    - ``over``: the condition that decides the Job's outcome, or None while it continues.
    - ``wait``: seconds of backoff remaining, or None.
    - ``failed``: the error response, if a request failed.
    - ``decided``: whether this sync evaluated which pods to create or delete.
    """

    active: int
    ready: int
    terminating: int
    over: Condition | None = None
    wait: int | None = None
    failed: Response | None = None
    decided: bool = True


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Sync one Job."""
    return (yield from sync(view, key, bring_further))


@program
def reconcile_1_34(view: View, key: str) -> Reconciling:
    """Sync one Job as Kubernetes 1.34.3 does: a Job in backoff reports no active pods.

    This is kubernetes/kubernetes#139428, fixed in patch releases of 1.34 to 1.36.
    """
    return (yield from sync(view, key, partial(bring_further, as_of_1_34=True)))


def sync(
    view: View, key: str, work: Callable[[View, Job], Program[Ask, Any, Reconciled]]
) -> Program[Ask, Any, Reconciled]:
    """Run the release-specific ``work`` on an unfinished Job, and compute the requeue delay."""
    job = view.get(Job, key)
    memory = yield Recall()
    for pod in _uncounted_for_ever(view, key, job):
        response = yield from stop_tracking(view, pod)
        if not response.ok:
            return again_after(response)
    if job is not None and job.spec.rest.get("managedBy", MANAGER) != MANAGER:
        return Reconciled(note="managed by another controller (spec.managedBy)")
    if job is None:
        return Reconciled(note="the Job no longer exists")
    uid = job.metadata.uid
    if is_finished(job):
        yield from forget(uid)
        return Reconciled(note="the Job has finished")
    if (yield from known_of(uid)).has_ended:
        return Reconciled(note="the Job has finished, but the cache does not show it yet")
    if (yield Recall()).get(uid) != memory.get(uid):  # the event has enqueued the Job again
        return Reconciled(note="the Job's pods have changed since the sync began")
    result = yield from work(view, job)
    if result.requeue_after == 0:
        return result
    waits = [seconds_left(job, view.now), result.requeue_after]
    result = evolve(result, requeue_after=min(filter(None, waits), default=None))
    return with_expiry(result, (yield from patience(uid, view.now)))


def bring_further(
    view: View, job: Job, *, as_of_1_34: bool = False
) -> Program[Ask, Any, Reconciled]:
    """Create or delete pods, and count the finished ones."""
    known = yield from known_of(job.metadata.uid)  # before any request: it must match the view
    pods = yield from claim(view, job, job.spec.selector, Pod, finalizers=(TRACKING,))
    if isinstance(pods, Response):
        return again_after(pods)
    pod_tally = tally(job, tuple(pods), known.let_go)
    known = with_ends(known, pod_tally)
    managed = yield from _manage(view, job, pod_tally, known)
    if as_of_1_34 and managed.wait:
        managed = evolve(managed, active=0)
    failed = yield from _track(view, job, pod_tally, managed, known)
    failed = failed or managed.failed
    if failed is not None:
        return again_after(failed)
    note = f"{managed.active} active, {pod_tally.succeeded} succeeded, {pod_tally.failed} failed"
    return Reconciled(managed.wait, note)


def _uncounted_for_ever(view: View, key: str, job: Job | None) -> Iterator[Pod]:
    """Yield the tracked pods whose Job of this name is finished or gone (``syncOrphanPod``).

    A pod without a controller, or whose Job has a successor, is processed under its own key.
    """
    namespace, name = names_in_key(key)
    counting = None if job is None or is_finished(job) else job.metadata.uid
    if job is not None and job.spec.rest.get("managedBy", MANAGER) != MANAGER:
        counting = job.metadata.uid  # its manager removes the finalizers, even once it is finished
    for pod in filter(is_tracked, view.list(Pod, namespace)):
        owner = controller_of(pod)
        if owner is None or _has_replaced_job(view, pod):
            if pod.metadata.name == name:
                yield pod
        elif (owner.kind, owner.name) == (Job.kind, name) and owner.uid != counting:
            yield pod


def _has_replaced_job(view: View, pod: Pod) -> bool:
    """Return whether the cache shows another Job under the name of the pod's Job."""
    key = key_of_owner(Job.kind, pod)
    job = view.get(Job, key) if key else None
    return job is not None and job.metadata.uid != owner_uid(pod)


def _manage(view: View, job: Job, pod_tally: Tally, known: Known) -> Program[Ask, Any, Managed]:
    """Delete surplus pods or create missing ones, and determine the Job's outcome."""
    now = view.now
    result = Managed(len(pod_tally.active), pod_tally.ready, pod_tally.terminating, decided=False)
    expectations_met = may_sync_pods(known, now)
    outcome = verdict(job, pod_tally, now)
    if outcome is not None:
        failed = yield from delete_active(job, pod_tally, now)
        if failed is not None:
            return evolve(result, failed=failed)
        terminating = pod_tally.terminating + len(pod_tally.active)
        return Managed(0, 0, terminating, outcome if expectations_met else None, decided=False)
    if expectations_met and not is_deleting(job):
        result = yield from _resize(view, job, pod_tally, known)
    return evolve(result, over=completed(job, pod_tally, result.active, now))


def _resize(view: View, job: Job, pod_tally: Tally, known: Known) -> Program[Ask, Any, Managed]:
    active, ready, now = len(pod_tally.active), pod_tally.ready, view.now
    unchanged = Managed(active, ready, pod_tally.terminating)
    gone = surplus(job, pod_tally)
    if gone:
        failed = yield from delete_surplus(view, job, gone)
        if failed is not None:
            return evolve(unchanged, failed=failed)
        ready -= sum(pod.status.ready for pod in gone)
        return Managed(active - len(gone), ready, pod_tally.terminating + len(gone))
    count = missing(job, pod_tally)
    if not count:
        return unchanged
    per_index = job.spec.backoff_limit_per_index is not None
    wait = 0 if per_index else back_off(known.failures, known.last_failure, now)
    if wait:
        return evolve(unchanged, wait=wait)
    indexes: list[int | None] = [None] * count
    if job.spec.is_indexed:
        waits = {i: _index_waits(pod_tally, i, now) for i in pending_indexes(job, pod_tally, count)}
        indexes = [index for index, seconds in waits.items() if not seconds]
        if not indexes:
            return evolve(unchanged, wait=min(waits.values(), default=None))
    pods = [new_pod(job, i, None if i is None else pod_tally.replaced.get(i)) for i in indexes]
    failed = yield from create_pods(job, pods, now)
    return evolve(unchanged, active=active + (len(pods) if failed is None else 0), failed=failed)


def _index_waits(pod_tally: Tally, index: int, now: int) -> int:
    """Return the seconds of backoff left before a pod of this index can be recreated."""
    failed_pod = pod_tally.replaced.get(index)
    return (
        0
        if failed_pod is None
        else back_off(sum(index_failures(failed_pod)) + 1, finished_at(failed_pod), now)
    )


def _track(
    view: View, job: Job, pod_tally: Tally, managed: Managed, known: Known
) -> Program[Ask, Any, Response | None]:
    """Count each finished pod exactly once. Return the failed response, if any."""
    uid, now, outcome = job.metadata.uid, view.now, managed.over
    leaving = [pod for pod in pod_tally.pods if _may_leave(job, pod_tally, pod, outcome)][
        :MOST_UNCOUNTED
    ]
    status = _with_counts(job, managed, now)
    status = _named(job, _counted(status, pod_tally.tracked), pod_tally, leaving, outcome)
    if outcome is not None:
        status = with_told(status, outcome)
    version = view.resource_version(job)
    if status != job.status:
        written: Response = yield UpdateStatus(evolve(job, status=status), version)
        if not written.ok:
            return written
        version = written.resource_version
        yield from remember(uid, failures=known.failures, last_failure=known.last_failure)
    still_tracked = set(pod_tally.tracked)
    failed: Response | None = None
    if leaving:
        let_go = (yield from known_of(uid)).let_go
        uids = tuple(pod.metadata.uid for pod in leaving)
        yield from remember(uid, let_go=still_shown(let_go, uids))
    for pod in leaving:
        response = yield from stop_tracking(view, pod)
        if response.ok:
            still_tracked.discard(pod.metadata.uid)
            continue
        failed = response
        yield Remember(without_let_go((yield Recall()), pod))
    final_status = _counted(status, still_tracked)
    is_counted = failed is None and uncounted_in(final_status) == UncountedTerminatedPods()
    if outcome is not None and is_counted and not managed.terminating:
        final_status = with_end(final_status, outcome, now)
    if final_status != status:
        final_write: Response = yield UpdateStatus(evolve(job, status=final_status), version)
        if not final_write.ok:
            return final_write
        if is_finished(final_write.obj):
            yield from remember(uid, has_ended=True)
    return failed


def still_shown(let_go: tuple[str, ...], leaving: tuple[str, ...]) -> tuple[str, ...]:
    """Return the UIDs of pods whose finalizer is removed, although the cache still shows it."""
    return (*let_go, *leaving)


def _may_leave(job: Job, pod_tally: Tally, pod: Pod, over: Condition | None) -> bool:
    """Return whether the pod's tracking finalizer can be removed (``canRemoveFinalizer``)."""
    if pod.metadata.uid not in pod_tally.tracked:
        return False
    if is_deleting(job) or over is not None or pod.status.phase == "Succeeded":
        return True
    return has_failed(job, pod) and pod not in pod_tally.replaced.values()


def _with_counts(job: Job, managed: Managed, now: int) -> JobStatus:
    """Return the status with updated pod counts, start time and Suspended condition."""
    status = evolve(
        job.status,
        active=managed.active,
        ready=managed.ready,
        terminating=managed.terminating,
    )
    if status.start_time is None and not job.spec.suspend:
        status = evolve(status, start_time=now)
    if not managed.decided or managed.over is not None:
        return status
    before = condition(status.conditions, "Suspended")
    if job.spec.suspend:
        suspended = Condition("Suspended", "True", now, "JobSuspended", "Job suspended")
        return with_told(status, suspended)
    if before is not None and before.status == "True":
        suspended = Condition("Suspended", "False", now, "JobResumed", "Job resumed")
        return evolve(with_told(status, suspended), start_time=now)
    return status


def _named(
    job: Job, status: JobStatus, pod_tally: Tally, leaving: list[Pod], over: Condition | None
) -> JobStatus:
    """Return the status with the ``leaving`` pods added to ``uncountedTerminatedPods``."""
    uncounted = uncounted_in(status)
    succeeded, failed = list(uncounted.succeeded), list(uncounted.failed)
    indexed, job_failed = job.spec.is_indexed, over is not None and COMES_TO[over.type] == "Failed"
    for pod in leaving:
        uid = pod.metadata.uid
        if uid in (*succeeded, *failed) or (indexed and index_of(job, pod) is None):
            continue
        if pod.status.phase == "Succeeded":
            succeeded += [] if indexed else [uid]
        elif (has_failed(job, pod) or job_failed) and counts(job, pod):
            failed.append(uid)
    uncounted = evolve(uncounted, succeeded=tuple(succeeded), failed=tuple(failed))
    status = evolve(status, uncounted_terminated_pods=uncounted)
    if not indexed:
        return status
    failed_indexes = pod_tally.failed_indexes
    return evolve(
        status,
        succeeded=pod_tally.succeeded,
        completed_indexes=format_indexes(pod_tally.succeeded_indexes),
        failed_indexes=None if failed_indexes is None else format_indexes(failed_indexes),
    )


def _counted(status: JobStatus, tracked: tuple[str, ...] | set[str]) -> JobStatus:
    """Return the status with uncounted pods moved to the counters once their finalizer is gone."""
    uncounted = uncounted_in(status)
    succeeded, failed = (
        tuple(uid for uid in uids if uid in tracked)
        for uids in (uncounted.succeeded, uncounted.failed)
    )
    return evolve(
        status,
        succeeded=status.succeeded + len(uncounted.succeeded) - len(succeeded),
        failed=status.failed + len(uncounted.failed) - len(failed),
        uncounted_terminated_pods=evolve(uncounted, succeeded=succeeded, failed=failed),
    )


def _is_late(view: View, event: WatchEvent) -> bool:
    """Return whether the event shows a tracked pod of a Job that has finished (anomaly T21).

    ``syncJob`` skips that Job, and only ``deletePod`` passes such a pod to the cleanup.
    """
    pod, old = event.obj, event.old or event.obj
    if not is_tracked(pod) or is_deleting(pod) or owner_uid(old) != owner_uid(pod):
        return False
    job = view.get(Job, key) if (key := key_of_owner(Job.kind, pod)) else None
    return job is not None and job.metadata.uid == owner_uid(pod) and is_finished(job)


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    if event.kind == Job.kind:
        # A successor that a relist reports as an update releases no pods (anomaly T20).
        pods = view.list(Pod, event.obj.metadata.namespace) if event.type == "ADDED" else ()
        left = (pod for pod in pods if is_tracked(pod) and _has_replaced_job(view, pod))
        return (event.key, *(key_of(p) for p in left if key_of_owner(Job.kind, p) == event.key))
    if _is_late(view, event):
        return ()
    is_orphan = is_tracked(event.obj) and (
        controller_of(event.obj) is None or _has_replaced_job(view, event.obj)
    )
    owners = (*owner_key(Job.kind, event), *keys_for_orphan(view, event, Job))
    return (*owners, *((event.key,) if is_orphan else ()))


JOB = Controller(
    name=ProcessName("job-controller"),
    watches=(Job.kind, Pod.kind),
    reconcile=reconcile,
    keys=_keys,
    start=FrozenMap(),
    observe=observe,
    reads_its_writes=True,
    for_kinds=(Job.kind, CronJob.kind),
)

JOB_1_34 = evolve(JOB, reconcile=reconcile_1_34)
"""The Job controller of Kubernetes 1.34."""
