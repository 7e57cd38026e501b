"""Legacy Job controller without tracking finalizers: counts the pods that currently exist.

Models ``syncJob`` of Kubernetes 1.20. A deleted pod drops out of all counts
(kubernetes/kubernetes#78721), and a Job can be Complete while some of its pods are still running.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.batch import Job
from wavetank.model.api.meta import Condition, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.effects import Ask, Reconciled, Reconciling, again_after, try_again
from wavetank.model.client.view import View
from wavetank.model.controllers.deletion_ranking import ranked
from wavetank.model.controllers.expectations import may_sync_pods
from wavetank.model.controllers.job.conditions import TOO_LATE, TOO_OFTEN, is_too_late, with_told
from wavetank.model.controllers.job.controller import JOB, sync
from wavetank.model.controllers.job.failures import past_restarts
from wavetank.model.controllers.job.memory import known_of
from wavetank.model.controllers.job.pod_counts import Tally, tally
from wavetank.model.controllers.job.pods import (
    create_pods,
    delete_active,
    delete_surplus,
    missing,
    new_pod,
    parallelism_of,
)
from wavetank.model.evolve import evolve
from wavetank.model.program import Program, program


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Sync one Job."""
    return (yield from sync(view, key, sync_untracked))


def sync_untracked(view: View, job: Job) -> Program[Ask, Any, Reconciled]:
    """Create or delete pods, and compute the status from the pods that exist."""
    uid, now = job.metadata.uid, view.now
    known = yield from known_of(uid)
    pod_tally = counted(job, view.managed_by(Pod, uid))
    active, failed = len(pod_tally.active), pod_tally.failed
    status = evolve(job.status, start_time=job.status.start_time or now)
    outcome = failure(job, pod_tally, now)
    error: Response | None = None
    if outcome is not None:
        error = yield from delete_active(job, pod_tally, now)
        active, failed = 0, failed + active
    else:
        if may_sync_pods(known, now) and not is_deleting(job):
            active, error = yield from _resize(view, job, pod_tally)
        outcome = _complete(job, pod_tally, active, now)
    status = evolve(status, active=active, succeeded=pod_tally.succeeded, failed=failed)
    status = status if outcome is None else with_told(status, outcome)
    if evolve(status, start_time=None) != evolve(job.status, start_time=None):
        response: Response = yield view.update_status(evolve(job, status=status))
        if not response.ok:
            return again_after(response)
        if pod_tally.failed > job.status.failed and outcome is None:
            return try_again(f'failed pod(s) detected for job key "{key_of(job)}"')
    return again_after(error) if error else Reconciled()


def counted(job: Job, pods: tuple[Pod, ...]) -> Tally:
    """Return a tally whose succeeded and failed counts come from the existing pods' phases."""
    phases = [pod.status.phase for pod in pods]
    succeeded, failed = phases.count("Succeeded"), phases.count("Failed")
    return evolve(tally(job, pods, ()), succeeded=succeeded, failed=failed)


def failure(job: Job, of: Tally, now: int) -> Condition | None:
    """Return the Failed condition if the Job has failed, otherwise None.

    Pod failures count against backoffLimit only when there is a new one, not yet in the status, and
    the number of active pods differs from the parallelism.
    """
    is_new = of.failed > job.status.failed and len(of.active) != job.spec.parallelism
    if (is_new and of.failed > job.spec.backoff_limit) or past_restarts(job, of.pods):
        return Condition("Failed", "True", now, *TOO_OFTEN)
    return Condition("Failed", "True", now, *TOO_LATE) if is_too_late(job, now) else None


def _resize(
    view: View, job: Job, pod_tally: Tally
) -> Program[Ask, Any, tuple[int, Response | None]]:
    """Create or delete pods, and return (active pod count, failed response or None)."""
    active = len(pod_tally.active)
    if gone := ranked(pod_tally.active)[: max(0, active - parallelism_of(job))]:
        return active - len(gone), (yield from delete_surplus(view, job, gone))
    count = missing(job, pod_tally)
    if not count:
        return active, None
    pod = new_pod(job, None, None)
    pod = evolve(pod, metadata=evolve(pod.metadata, finalizers=()))
    error = yield from create_pods(job, [pod] * count, view.now)
    return active if error else active + count, error


def _complete(job: Job, pod_tally: Tally, active: int, now: int) -> Condition | None:
    """Return the Complete condition if enough pods have succeeded, even if others still run."""
    if job.spec.completions is None:
        enough = pod_tally.succeeded > 0 and active == 0
    else:
        enough = pod_tally.succeeded >= job.spec.completions
    return Condition("Complete", "True", now) if enough else None


JOB_1_20 = evolve(JOB, reconcile=reconcile)
"""The Job controller of Kubernetes 1.20."""
