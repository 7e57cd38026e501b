"""Jobs that have ended are deleted after a while, where they say so.

Models ``pkg/controller/ttlafterfinished``. Rules of this file: before it deletes, it looks whether
the Job is still as its cache has it: the time may have been changed. Its pods go first.
"""

from __future__ import annotations

from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.meta import condition, is_deleting
from wavetank.model.apiserver.requests import Delete, Get, Response
from wavetank.model.client.asks import Reconciled, Reconciling, again_after, has_failed
from wavetank.model.client.controller import Controller
from wavetank.model.client.view import View
from wavetank.model.controllers.job.verdict import COMPLETE, FAILED, is_true
from wavetank.model.program import program
from wavetank.model.sorts import ProcessName


def seconds_to_live(job: Job, now: int) -> int | None:
    """How long the Job is still kept, None for ever, and for one that is deleted already."""
    keep = job.spec.ttl_seconds_after_finished
    if keep is None or is_deleting(job):
        return None
    for type in (COMPLETE, FAILED):
        ended = condition(job.status.conditions, type) if is_true(job, type) else None
        if ended is not None:
            return max(0, (ended.last_transition_time or 0) + keep - now)
    return None


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Delete one Job if its time is over."""
    job = view.get(Job, key)
    left = None if job is None else seconds_to_live(job, view.now)
    if left != 0:
        return Reconciled(left)
    live: Response = yield Get(Job.kind, key)
    if not live.ok:
        return again_after(live) if has_failed(live) else Reconciled()
    left = seconds_to_live(live.obj, view.now)
    if left != 0:
        return Reconciled(left)
    uid = live.obj.metadata.uid
    gone: Response = yield Delete(Job.kind, key, uid=uid, propagation="Foreground")
    return again_after(gone) if has_failed(gone) else Reconciled()


TIME_TO_LIVE = Controller(
    name=ProcessName("ttl-after-finished-controller"),
    watches=(Job.kind,),
    reconcile=reconcile,
    for_kinds=(Job.kind, CronJob.kind),
)
