"""TTL-after-finished controller: deletes finished Jobs after ``ttlSecondsAfterFinished``.

Models ``pkg/controller/ttlafterfinished``. It rereads the Job from the API server before deleting
it, because the TTL may have changed. Deletion is in the foreground, so the pods are removed first.
"""

from __future__ import annotations

from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.meta import condition, is_deleting
from wavetank.model.apiserver.requests import Delete, Get, Response
from wavetank.model.client.controller import Controller
from wavetank.model.client.effects import (
    Reconciled,
    Reconciling,
    is_error_except_not_found,
    requeue_after_error,
)
from wavetank.model.client.view import View
from wavetank.model.controllers.job.conditions import COMPLETE, FAILED, is_condition_true
from wavetank.model.program import program
from wavetank.model.semantic_types import ProcessName


def remaining_ttl_seconds(job: Job, now: int) -> int | None:
    """Return the Job's remaining TTL in seconds.

    Return None if it is unfinished, has no TTL or is being deleted.
    """
    ttl = job.spec.ttl_seconds_after_finished
    if ttl is None or is_deleting(job):
        return None
    for type in (COMPLETE, FAILED):
        ended = condition(job.status.conditions, type) if is_condition_true(job, type) else None
        if ended is not None:
            return max(0, (ended.last_transition_time or 0) + ttl - now)
    return None


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Delete one Job if its TTL has expired."""
    job = view.get(Job, key)
    remaining = None if job is None else remaining_ttl_seconds(job, view.now)
    if remaining != 0:
        return Reconciled(remaining)
    live: Response = yield Get(Job.kind, key)
    if not live.ok:
        return requeue_after_error(live) if is_error_except_not_found(live) else Reconciled()
    remaining = remaining_ttl_seconds(live.obj, view.now)
    if remaining != 0:
        return Reconciled(remaining)
    uid = live.obj.metadata.uid
    deleted: Response = yield Delete(Job.kind, key, uid=uid, propagation="Foreground")
    return requeue_after_error(deleted) if is_error_except_not_found(deleted) else Reconciled()


TTL_AFTER_FINISHED_CONTROLLER = Controller(
    name=ProcessName("ttl-after-finished-controller"),
    watches=(Job.kind,),
    reconcile=reconcile,
    for_kinds=(Job.kind, CronJob.kind),
)
