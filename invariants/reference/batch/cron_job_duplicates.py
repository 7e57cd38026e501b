"""The CronJob controller avoids duplicate Jobs by naming each after its scheduled time.

The Kubernetes documentation promises only about one Job for each time.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.ghosts import ghost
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
from wavetank.invariants.triggers import TriggerResult, trigger, with_subject
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.meta import controller_of
from wavetank.model.api.times import parse_time
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action

JobCounts = FrozenMap[str, int]


def _run_identifier(seen: ApiEvent) -> str | None:
    """Return the CronJob's UID and the scheduled time if the event creates a Job, else None."""
    if seen.kind != Job.kind or seen.verb != "created":
        return None
    owner, at = (
        controller_of(seen.obj),
        seen.obj.metadata.annotations.get(SCHEDULED_TIME_ANNOTATION),
    )
    return None if owner is None or at is None else f"{owner.uid} {at}"


def _no_job_counts(plane: ControlPlane) -> JobCounts:
    return FrozenMap()


@ghost("kube", start=_no_job_counts, sees=(ApiEvent,), of=(Job.kind,))
def started_jobs(
    started: JobCounts, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> JobCounts:
    """The number of Jobs created so far, by CronJob and scheduled time."""
    time = _run_identifier(seen)
    return started if time is None else started.set(time, started.get(time, 0) + 1)


@trigger("kube", sees=(ApiEvent,), of=(Job.kind,))
def job_was_deleted_unrecorded(
    before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> TriggerResult:
    """A scheduled Job is deleted while a controller may not know that it has recorded that run."""
    if seen.kind != Job.kind or seen.verb != "deleted":
        return False
    at = seen.obj.metadata.annotations.get(SCHEDULED_TIME_ANNOTATION)
    if not any(is_watching_stream(after, name, CronJob.kind) for name in after.names):
        return False
    if at is None:  # a user's update has dropped the annotation
        return is_owned_by_cron_job(seen.obj) and (seen.key,)
    key = f"{seen.obj.metadata.namespace}/{seen.obj.metadata.name.rpartition('-')[0]}"
    shown = last_delivered(after, CRON_JOB_CONTROLLER, CronJob.kind, key)
    is_known = (
        shown is not None
        and (shown.status.last_schedule_time or 0) >= (parse_time(at) or 0)
        and not awaited_requests(after, CRON_JOB_CONTROLLER)
        and not any_api_server_lags(after)
    )
    return not is_known and (seen.key,)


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
    for seen in observed:
        time = _run_identifier(seen)
        if time is not None and started[time] > 1:
            at = seen.obj.metadata.annotations[SCHEDULED_TIME_ANNOTATION]
            yield with_subject(
                seen.key,
                f"{seen.sentence()}: the CronJob has now created {started[time]} Jobs for the "
                f"scheduled time {at}; expected 1",
            )
