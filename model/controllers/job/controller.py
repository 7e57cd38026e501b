"""One sync of a Job: make or delete pods, count those that have ended, say what it has come to.

Models ``syncJob`` and ``trackJobStatusAndRemoveFinalizers`` (pkg/controller/job/job_controller.go).
Rules of this file: a pod that has ended is first named in the status, then its finalizer is taken
off, then it is a number in the status; so it is counted once, whatever ends in between
(kubernetes/kubernetes#105200).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from attrs import frozen

from wavetank.model.api.batch import CronJob, Job, JobStatus, UncountedTerminatedPods
from wavetank.model.api.meta import (
    Condition,
    condition,
    controller_of,
    is_deleting,
    names_in_key,
)
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Response, UpdateStatus
from wavetank.model.client.asks import (
    Ask,
    Recall,
    Reconciled,
    Reconciling,
    Remember,
    again_after,
)
from wavetank.model.client.controller import Controller, WatchEvent, owner_key
from wavetank.model.client.view import View
from wavetank.model.controllers.adoption import claim, keys_for_orphan
from wavetank.model.controllers.expectations import may_sync_pods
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
from wavetank.model.controllers.job.tally import TRACKING, Tally, is_tracked, tally, uncounted_in
from wavetank.model.controllers.job.verdict import (
    COMES_TO,
    completed,
    is_finished,
    seconds_left,
    verdict,
    with_end,
    with_told,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program, program
from wavetank.model.sorts import ProcessName

MANAGER = "kubernetes.io/job-controller"
"""A Job whose ``managedBy`` says otherwise is left to that one, with its pods."""

MOST_UNCOUNTED = 500
"""Pods that are named in the status at once."""


@frozen
class Managed:
    """What has come of making and deleting pods.

    ``active``, ``ready``, ``terminating``: pods, as far as is known. ``over``: what the Job will
    come to, None while it goes on. ``wait``: seconds until it may go on, None for no time.
    ``failed``: an answer that was an error. ``decided``: whether pods were looked at at all.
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
    """Bring one Job further."""
    return (yield from sync(view, key, bring_further))


@program
def reconcile_1_34(view: View, key: str) -> Reconciling:
    """The same as Kubernetes 1.34.3 does it: a Job that backs off tells of no active pods.

    That is kubernetes/kubernetes#139428, which later releases have mended.
    """
    return (yield from sync(view, key, partial(bring_further, as_of_1_34=True)))


def sync(
    view: View, key: str, work: Callable[[View, Job], Program[Ask, Any, Reconciled]]
) -> Program[Ask, Any, Reconciled]:
    """Do the ``work`` of a release for a Job that goes on, and say when to look at it again."""
    job = view.get(Job, key)
    if job is not None and job.spec.rest.get("managedBy", MANAGER) != MANAGER:
        return Reconciled(note="another manages it")
    for pod in _uncounted_for_ever(view, key, job):
        answer = yield from stop_tracking(view, pod)
        if not answer.ok:
            return again_after(answer)
    if job is None:
        return Reconciled(note="it is gone")
    uid = job.metadata.uid
    if is_finished(job):
        yield from forget(uid)
        return Reconciled(note="it has come to its end")
    if (yield from known_of(uid)).has_ended:
        return Reconciled(note="it has come to its end, which the cache does not show yet")
    done = yield from work(view, job)
    if done.requeue_after == 0:
        return done
    waits = done.requeue_after, seconds_left(job, view.now), (yield from patience(uid, view.now))
    return evolve(done, requeue_after=min(filter(None, waits), default=None))


def bring_further(
    view: View, job: Job, *, as_of_1_34: bool = False
) -> Program[Ask, Any, Reconciled]:
    """Make or delete pods, and count those that have ended."""
    pods = yield from claim(view, job, job.spec.selector, Pod, finalizers=(TRACKING,))
    if isinstance(pods, Response):
        return again_after(pods)
    known = yield from known_of(job.metadata.uid)
    of = tally(job, tuple(pods), known.let_go)
    known = with_ends(known, of)
    managed = yield from _manage(view, job, of, known)
    if as_of_1_34 and managed.wait:
        managed = evolve(managed, active=0)
    failed = yield from _track(view, job, of, managed, known)
    failed = failed or managed.failed
    if failed is not None:
        return again_after(failed)
    note = f"{managed.active} active, {of.succeeded} succeeded, {of.failed} failed"
    return Reconciled(managed.wait, note)


def _uncounted_for_ever(view: View, key: str, job: Job | None) -> Iterator[Pod]:
    """Pods that nobody will count (``syncOrphanPod``): their Job of this name is over or gone.

    A pod without an owner is looked at under its own key.
    """
    namespace, name = names_in_key(key)
    counting = None if job is None or is_finished(job) else job.metadata.uid
    for pod in filter(is_tracked, view.list(Pod, namespace)):
        owner = controller_of(pod)
        if owner is None:
            if pod.metadata.name == name:
                yield pod
        elif (owner.kind, owner.name) == (Job.kind, name) and owner.uid != counting:
            yield pod


def _manage(view: View, job: Job, of: Tally, known: Known) -> Program[Ask, Any, Managed]:
    """Delete what is too much, or make what is missing."""
    now = view.now
    as_is = Managed(len(of.active), of.ready, of.terminating, decided=False)
    settled = may_sync_pods(known, now)
    over = verdict(job, of, now)
    if over is not None:
        failed = yield from delete_active(job, of, now)
        if failed is not None:
            return evolve(as_is, failed=failed)
        leaving = of.terminating + len(of.active)
        return Managed(0, 0, leaving, over if settled else None, decided=False)
    if settled and not is_deleting(job):
        as_is = yield from _resize(view, job, of, known)
    return evolve(as_is, over=completed(job, of, as_is.active, now))


def _resize(view: View, job: Job, of: Tally, known: Known) -> Program[Ask, Any, Managed]:
    active, ready, now = len(of.active), of.ready, view.now
    as_is = Managed(active, ready, of.terminating)
    gone = surplus(job, of)
    if gone:
        failed = yield from delete_surplus(view, job, gone)
        if failed is not None:
            return evolve(as_is, failed=failed)
        ready -= sum(pod.status.ready for pod in gone)
        return Managed(active - len(gone), ready, of.terminating + len(gone))
    count = missing(job, of)
    if not count:
        return as_is
    per_index = job.spec.backoff_limit_per_index is not None
    wait = 0 if per_index else back_off(known.failures, known.last_failure, now)
    if wait:
        return evolve(as_is, wait=wait)
    indexes: list[int | None] = [None] * count
    if job.spec.is_indexed:
        waits = {i: _index_waits(of, i, now) for i in pending_indexes(job, of, count)}
        indexes = [index for index, seconds in waits.items() if not seconds]
        if not indexes:
            return evolve(as_is, wait=min(waits.values(), default=None))
    pods = [new_pod(job, i, None if i is None else of.replaced.get(i)) for i in indexes]
    failed = yield from create_pods(job, pods, now)
    return evolve(as_is, active=active + (len(pods) if failed is None else 0), failed=failed)


def _index_waits(of: Tally, index: int, now: int) -> int:
    """Seconds until a pod of this index may be made again."""
    before = of.replaced.get(index)
    return (
        0 if before is None else back_off(sum(index_failures(before)) + 1, finished_at(before), now)
    )


def _track(
    view: View, job: Job, of: Tally, managed: Managed, known: Known
) -> Program[Ask, Any, Response | None]:
    """Count the pods that have ended, each once. Gives the answer that has failed, if any."""
    uid, now, over = job.metadata.uid, view.now, managed.over
    leaving = [pod for pod in of.pods if _may_leave(job, of, pod, over)][:MOST_UNCOUNTED]
    status = _with_counts(job, managed, now)
    status = _named(job, _counted(status, of.tracked), of, leaving, over)
    if over is not None:
        status = with_told(status, over)
    version = view.resource_version(job)
    if status != job.status:
        told: Response = yield UpdateStatus(evolve(job, status=status), version)
        if not told.ok:
            return told
        version = told.resource_version
        yield from remember(uid, failures=known.failures, last_failure=known.last_failure)
    kept = set(of.tracked)
    failed: Response | None = None
    if leaving:
        let_go = (yield from known_of(uid)).let_go
        uids = tuple(pod.metadata.uid for pod in leaving)
        yield from remember(uid, let_go=still_shown(let_go, uids))
    for pod in leaving:
        answer = yield from stop_tracking(view, pod)
        if answer.ok:
            kept.discard(pod.metadata.uid)
            continue
        failed = answer
        yield Remember(without_let_go((yield Recall()), pod))
    last = _counted(status, kept)
    is_counted = failed is None and uncounted_in(last) == UncountedTerminatedPods()
    if over is not None and is_counted and not managed.terminating:
        last = with_end(last, over, now)
    if last != status:
        ended: Response = yield UpdateStatus(evolve(job, status=last), version)
        if not ended.ok:
            return ended
        if is_finished(ended.obj):
            yield from remember(uid, has_ended=True)
    return failed


def still_shown(let_go: tuple[str, ...], leaving: tuple[str, ...]) -> tuple[str, ...]:
    """Uids of the pods that the cache shows with a finalizer which they have no longer."""
    return (*let_go, *leaving)


def _may_leave(job: Job, of: Tally, pod: Pod, over: Condition | None) -> bool:
    """Whether the pod's finalizer may be taken off (``canRemoveFinalizer``)."""
    if pod.metadata.uid not in of.tracked:
        return False
    if is_deleting(job) or over is not None or pod.status.phase == "Succeeded":
        return True
    return has_failed(job, pod) and pod not in of.replaced.values()


def _with_counts(job: Job, managed: Managed, now: int) -> JobStatus:
    """The status with what runs, and whether it is suspended."""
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
        told = Condition("Suspended", "True", now, "JobSuspended", "Job suspended")
        return with_told(status, told)
    if before is not None and before.status == "True":
        told = Condition("Suspended", "False", now, "JobResumed", "Job resumed")
        return evolve(with_told(status, told), start_time=now)
    return status


def _named(
    job: Job, status: JobStatus, of: Tally, leaving: list[Pod], over: Condition | None
) -> JobStatus:
    """The status that names the pods which are about to be counted."""
    named = uncounted_in(status)
    succeeded, failed = list(named.succeeded), list(named.failed)
    indexed, has_lost = job.spec.is_indexed, over is not None and COMES_TO[over.type] == "Failed"
    for pod in leaving:
        uid = pod.metadata.uid
        if uid in (*succeeded, *failed) or (indexed and index_of(job, pod) is None):
            continue
        if pod.status.phase == "Succeeded":
            succeeded += [] if indexed else [uid]
        elif (has_failed(job, pod) or has_lost) and counts(job, pod):
            failed.append(uid)
    named = evolve(named, succeeded=tuple(succeeded), failed=tuple(failed))
    status = evolve(status, uncounted_terminated_pods=named)
    if not indexed:
        return status
    of_index = of.failed_indexes
    return evolve(
        status,
        succeeded=of.succeeded,
        completed_indexes=format_indexes(of.succeeded_indexes),
        failed_indexes=None if of_index is None else format_indexes(of_index),
    )


def _counted(status: JobStatus, tracked: tuple[str, ...] | set[str]) -> JobStatus:
    """The status with the pods that it names and whose finalizer is gone as numbers."""
    named = uncounted_in(status)
    succeeded, failed = (
        tuple(uid for uid in uids if uid in tracked) for uids in (named.succeeded, named.failed)
    )
    return evolve(
        status,
        succeeded=status.succeeded + len(named.succeeded) - len(succeeded),
        failed=status.failed + len(named.failed) - len(failed),
        uncounted_terminated_pods=evolve(named, succeeded=succeeded, failed=failed),
    )


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    if event.kind == Job.kind:
        return (event.key,)
    is_orphan = controller_of(event.obj) is None and is_tracked(event.obj)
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
"""As of Kubernetes 1.34."""
