"""The Job controller as it was until pods had a tracking finalizer: it counts the pods there are.

Models ``syncJob`` of Kubernetes 1.20. Rules of this file: a pod that somebody removes is in no
count any more (kubernetes/kubernetes#78721); a Job is complete while some of its pods still run.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.batch import Job
from wavetank.model.api.meta import Condition, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.asks import (
    Ask,
    Reconciled,
    Reconciling,
    again_after,
    try_again,
)
from wavetank.model.client.view import View
from wavetank.model.controllers.deletion_ranking import ranked
from wavetank.model.controllers.expectations import may_sync_pods
from wavetank.model.controllers.job.controller import JOB, sync
from wavetank.model.controllers.job.failures import past_restarts
from wavetank.model.controllers.job.memory import known_of
from wavetank.model.controllers.job.pods import (
    create_pods,
    delete_active,
    delete_surplus,
    missing,
    new_pod,
    parallelism_of,
)
from wavetank.model.controllers.job.tally import Tally, tally
from wavetank.model.controllers.job.verdict import (
    TOO_LATE,
    TOO_OFTEN,
    is_too_late,
    with_told,
)
from wavetank.model.evolve import evolve
from wavetank.model.program import Program, program


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Bring one Job further."""
    return (yield from sync(view, key, sync_untracked))


def sync_untracked(view: View, job: Job) -> Program[Ask, Any, Reconciled]:
    """Make or delete pods, and count those that there are."""
    uid, now = job.metadata.uid, view.now
    known = yield from known_of(uid)
    of = counted(job, view.managed_by(Pod, uid))
    active, failed = len(of.active), of.failed
    status = evolve(job.status, start_time=job.status.start_time or now)
    over = failure(job, of, now)
    refused: Response | None = None
    if over is not None:
        refused = yield from delete_active(job, of, now)
        active, failed = 0, failed + active
    else:
        if may_sync_pods(known, now) and not is_deleting(job):
            active, refused = yield from _resize(view, job, of)
        over = _complete(job, of, active, now)
    status = evolve(status, active=active, succeeded=of.succeeded, failed=failed)
    status = status if over is None else with_told(status, over)
    if evolve(status, start_time=None) != evolve(job.status, start_time=None):
        told: Response = yield view.update_status(evolve(job, status=status))
        if not told.ok:
            return again_after(told)
        if of.failed > job.status.failed and over is None:
            return try_again(f'failed pod(s) detected for job key "{key_of(job)}"')
    return again_after(refused) if refused else Reconciled()


def counted(job: Job, pods: tuple[Pod, ...]) -> Tally:
    """The pods that there are, by phase."""
    phases = [pod.status.phase for pod in pods]
    succeeded, failed = phases.count("Succeeded"), phases.count("Failed")
    return evolve(tally(job, pods, ()), succeeded=succeeded, failed=failed)


def failure(job: Job, of: Tally, now: int) -> Condition | None:
    """Why the Job has failed, None while it goes on.

    Failures that the status tells already do not end it, nor do any while all its pods run.
    """
    is_new = of.failed > job.status.failed and len(of.active) != job.spec.parallelism
    if (is_new and of.failed > job.spec.backoff_limit) or past_restarts(job, of.pods):
        return Condition("Failed", "True", now, *TOO_OFTEN)
    return Condition("Failed", "True", now, *TOO_LATE) if is_too_late(job, now) else None


def _resize(view: View, job: Job, of: Tally) -> Program[Ask, Any, tuple[int, Response | None]]:
    """(active pods, the answer that has failed) after some were made or deleted."""
    active = len(of.active)
    if gone := ranked(of.active)[: max(0, active - parallelism_of(job))]:
        return active - len(gone), (yield from delete_surplus(view, job, gone))
    count = missing(job, of)
    if not count:
        return active, None
    made = new_pod(job, None, None)
    made = evolve(made, metadata=evolve(made.metadata, finalizers=()))
    refused = yield from create_pods(job, [made] * count, view.now)
    return active if refused else active + count, refused


def _complete(job: Job, of: Tally, active: int, now: int) -> Condition | None:
    """That enough pods have succeeded, whatever still runs."""
    if job.spec.completions is None:
        enough = of.succeeded > 0 and active == 0
    else:
        enough = of.succeeded >= job.spec.completions
    return Condition("Complete", "True", now) if enough else None


JOB_1_20 = evolve(JOB, reconcile=reconcile)
"""As of Kubernetes 1.20."""
