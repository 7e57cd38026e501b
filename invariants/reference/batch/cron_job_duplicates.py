"""The CronJob controller avoids duplicate Jobs by naming each after its scheduled time.

The Kubernetes documentation promises only about one Job for each time.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.ghosts import empty_map, ghost
from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.batch.cron_jobs import CRON_JOB_DOCS, SCHEDULED_TIME_ANNOTATION
from wavetank.invariants.kube.oracle.jobs import is_owned_by_cron_job
from wavetank.invariants.kube.oracle.names import CRON_JOB_CONTROLLER
from wavetank.invariants.kube.oracle.public_facts import (
    any_api_server_lags,
    awaited_requests,
    is_watching_stream,
    last_delivered,
)
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import TriggerResult, trigger, with_subject
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.meta import controller_of
from wavetank.model.api.times import parse_time
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action

JobCounts = FrozenMap[str, int]
"""The number of Jobs created, by CronJob UID and scheduled time."""


def _scheduled_run_id(event: ApiEvent) -> str | None:
    """Return the CronJob's UID and the scheduled time if the event creates a Job, else None."""
    if event.kind != Job.kind or event.verb != "created":
        return None
    owner = controller_of(event.obj)
    due = event.obj.metadata.annotations.get(SCHEDULED_TIME_ANNOTATION)
    return None if owner is None or due is None else f"{owner.uid} {due}"


@ghost("kube", start=empty_map, sees=(ApiEvent,), of=(Job.kind,))
def started_jobs(
    started: JobCounts, before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> JobCounts:
    """The number of Jobs created so far, by CronJob and scheduled time."""
    run = _scheduled_run_id(event)
    return started if run is None else started.set(run, started.get(run, 0) + 1)


@trigger("kube", sees=(ApiEvent,), of=(Job.kind,), only=Only(verbs=("deleted",)))
def job_was_deleted_unrecorded(
    before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> TriggerResult:
    """A scheduled Job is deleted while a controller may not know that it has recorded that run."""
    due = event.obj.metadata.annotations.get(SCHEDULED_TIME_ANNOTATION)
    if not any(is_watching_stream(after, name, CronJob.kind) for name in after.names):
        return False
    if due is None:  # a user's update has dropped the annotation
        return is_owned_by_cron_job(event.obj) and (event.key,)
    key = f"{event.obj.metadata.namespace}/{event.obj.metadata.name.rpartition('-')[0]}"
    cached = last_delivered(after, CRON_JOB_CONTROLLER, CronJob.kind, key)
    is_recorded = (
        cached is not None
        and (cached.status.last_schedule_time or 0) >= (parse_time(due) or 0)
        and not awaited_requests(after, CRON_JOB_CONTROLLER)
        and not any_api_server_lags(after)
    )
    # Either False, or the key of the Job to exempt from the invariant.
    return not is_recorded and (event.key,)


@transition(
    "kube",
    source=f"{CRON_JOB_DOCS}, limitations",
    unless=job_was_deleted_unrecorded,
    sees=(ApiEvent,),
    ghosts=(started_jobs,),
    of=("Job",),
)
def cronjob_creates_one_job_per_scheduled_time(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    started: JobCounts,
) -> Iterator[str]:
    """A CronJob never creates a second Job for a scheduled time, even if the first was deleted.

    Only the Job's name prevents that until the controller sees the run in lastScheduleTime. The
    real controller therefore repeats a Job that is deleted sooner (``cronjob_controllerv2.go``).
    """
    for event in observed:
        run = _scheduled_run_id(event)
        if run is not None and started[run] > 1:
            due = event.obj.metadata.annotations[SCHEDULED_TIME_ANNOTATION]
            yield with_subject(
                event.key,
                f"{event.sentence()}: the CronJob has now created {started[run]} Jobs for the "
                f"scheduled time {due}; expected 1",
            )
