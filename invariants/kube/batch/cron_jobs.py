"""CronJobs create a Job for each scheduled time, and none early.

Source: Kubernetes documentation (CronJob). Schedules are evaluated by
:mod:`invariants.kube.oracle.cron`, not by the controller's parser.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.admission import has_quota_on
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.cron import (
    LOOKBACK_MINUTES,
    fixed_interval,
    has_other_schedule,
    latest_scheduled_time,
    parse_every_interval,
)
from wavetank.invariants.kube.oracle.jobs import find_true_condition
from wavetank.invariants.kube.oracle.names import CRON_JOB_CONTROLLER
from wavetank.invariants.kube.oracle.ownership import is_controlled_by
from wavetank.invariants.kube.oracle.public_facts import (
    process_clock,
)
from wavetank.invariants.kube.oracle.state import runs_controllers
from wavetank.invariants.statements import stuck
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import ExcusedSubjects, TriggerResult, trigger, with_subject
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.times import format_time, parse_time
from wavetank.model.apiserver.requests import Get
from wavetank.model.client.observed import Answered, Notified
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action

SCHEDULED_TIME_ANNOTATION = "batch.kubernetes.io/cronjob-scheduled-timestamp"
CRON_JOB_DOCS = "Kubernetes documentation: CronJob"

MAX_START_DELAY = 30
"""Seconds within which a Job starts if nothing blocks it."""


def history_limit_of(cron: CronJob, type: str) -> int:
    """Return the history limit for Jobs whose condition ``type`` is Complete or Failed."""
    spec = cron.spec
    is_success = type == "Complete"
    return spec.successful_jobs_history_limit if is_success else spec.failed_jobs_history_limit


def _may_reject_jobs(plane: ControlPlane, cron: CronJob) -> bool:
    """Return whether the CronJob's Jobs are invalid, or its namespace may refuse them."""
    if "." in cron.metadata.name and cron.spec.job_template.spec.completion_mode == "Indexed":
        return True  # the name is a part of each pod's hostname
    namespace = cron.metadata.namespace
    terminating = (
        each.metadata.name for each in plane.stored_objects("Namespace") if is_deleting(each)
    )
    return namespace in terminating or has_quota_on(plane, namespace, "count/jobs.batch")


def _is_blocked(plane: ControlPlane, cron: CronJob) -> bool:
    """Return whether the CronJob is suspended, must wait for an active Job, or can create none."""
    must_wait = cron.spec.concurrency_policy == "Forbid" and cron.status.active
    return bool(cron.spec.suspend or must_wait) or _may_reject_jobs(plane, cron)


ScheduleChanges = FrozenMap[str, int]
"""By the key of a CronJob, a time on the controller's clock."""
NO_CHANGES = ScheduleChanges()


@ghost("kube", start=lambda plane: NO_CHANGES, sees=(Notified,), by=(CRON_JOB_CONTROLLER,))
def schedule_changes(
    changes: ScheduleChanges, before: ControlPlane, seen: Notified, after: ControlPlane
) -> ScheduleChanges:
    """When the controller saw each CronJob get its schedule. It owes no Job for an earlier time."""
    for event in seen.events:
        is_update = event.kind == CronJob.kind and event.type == "MODIFIED"
        if is_update and has_other_schedule(event.old, event.obj):
            changes = changes.set(event.key, process_clock(after, seen.process))
    return changes


@eventually(
    "kube",
    source=f"{CRON_JOB_DOCS}; kubernetes/kubernetes issue 42649",
    within=rounds_to_converge,
    needs=runs_controllers(CRON_JOB_CONTROLLER),
    ghosts=(schedule_changes,),
)
def cronjob_resumes_after_missed_schedules(
    plane: ControlPlane, changes: ScheduleChanges = NO_CHANGES
) -> Iterator[str]:
    """A CronJob with a fixed interval resumes creating Jobs, however many times it has missed.

    One with a very short starting deadline is exempt. The real controller counts an ``@every``
    interval from the deadline (``mostRecentScheduleTime`` in ``utils.go``), so it starts no Job if
    the deadline is the shorter of the two.
    """
    for cron in plane.objects(CronJob.kind):
        spec = cron.spec
        interval = fixed_interval(cron.spec.schedule)
        if interval is None or _is_blocked(plane, cron) or is_deleting(cron):
            continue
        deadline = spec.starting_deadline_seconds
        if deadline is not None and deadline < (
            parse_every_interval(spec.schedule) or MAX_START_DELAY
        ):
            continue
        last = cron.status.last_schedule_time or cron.metadata.creation_timestamp
        for job in plane.objects(Job.kind):  # the status may lack one that started (anomaly T22)
            scheduled = parse_time(job.metadata.annotations.get(SCHEDULED_TIME_ANNOTATION, ""))
            if scheduled and is_controlled_by(job, cron):
                last = max(last, scheduled)
        elapsed = plane.clock - max(last, changes.get(key_of(cron), last))
        # Allow two intervals, and a margin of 20 s for the sync.
        if elapsed > 2 * interval + 20:
            yield stuck(
                cron,
                f"CronJob {key_of(cron)} is scheduled every {interval} s, but has not started a "
                f"Job for {elapsed} s",
            )


@trigger("kube", sees=(Answered,), by=(CRON_JOB_CONTROLLER,), only=Only(requests=(Get,)))
def job_was_read_without_namespace(
    before: ControlPlane, answered: Answered, after: ControlPlane
) -> TriggerResult:
    """The CronJob controller asks for an existing Job by its name alone, and so cannot find it."""
    name = getattr(answered.request, "key", "").removeprefix("/apis/batch/v1/jobs/")
    return "/" not in name and (name,)


@eventually(
    "kube",
    source=f"{CRON_JOB_DOCS}",
    within=rounds_to_converge,
    needs=runs_controllers(CRON_JOB_CONTROLLER),
    ghosts=(job_was_read_without_namespace, schedule_changes),
)
def cronjob_runs_on_time_and_prunes_old_jobs(
    plane: ControlPlane, unrecorded: ExcusedSubjects = False, changes: ScheduleChanges = NO_CHANGES
) -> Iterator[str]:
    """Each scheduled time soon gets a Job, and Jobs beyond the history limits are deleted.

    A time whose ``startingDeadlineSeconds`` have passed is skipped.
    """
    now = process_clock(plane, CRON_JOB_CONTROLLER)
    for cron in plane.objects(CronJob.kind):
        spec = cron.spec
        status = cron.status
        if is_deleting(cron):
            continue
        jobs = [
            j for j in plane.objects(Job.kind) if is_controlled_by(j, cron) and not is_deleting(j)
        ]
        # History limits are checked only if the schedule causes a sync at least every five minutes.
        syncs_soon = not spec.suspend and 0 < (fixed_interval(spec.schedule) or 0) <= 300
        if syncs_soon:
            for type in ("Complete", "Failed"):
                ended = sum(find_true_condition(job.status, type) is not None for job in jobs)
                if ended > history_limit_of(cron, type) + 1:  # the next sync may still be pending
                    yield stuck(
                        cron,
                        f"CronJob {key_of(cron)} keeps {ended} {type} Jobs, exceeding its history "
                        f"limit of {history_limit_of(cron, type)}",
                    )
        deadline = spec.starting_deadline_seconds
        if _is_blocked(plane, cron) or (deadline is not None and deadline < MAX_START_DELAY):
            continue
        since = status.last_schedule_time or cron.metadata.creation_timestamp
        due = latest_scheduled_time(spec.schedule, spec.time_zone, since, now - MAX_START_DELAY)
        if due is None or (deadline is not None and now - due >= deadline):
            continue
        if due <= changes.get(key_of(cron), since):
            continue
        # A Job is named after its scheduled time in minutes.
        existing = plane.object(Job.kind, f"{key_of(cron)}-{due // 60}")
        is_name_taken = existing is not None and not is_controlled_by(existing, cron)
        # Anomaly T22: after a lost response, the controller looks the Job up without its namespace.
        lost = unrecorded if isinstance(unrecorded, frozenset) else ()
        annotations = (j.metadata.annotations for j in jobs if j.metadata.name in lost)
        times = (parse_time(each.get(SCHEDULED_TIME_ANNOTATION, "")) for each in annotations)
        if (existing and existing.metadata.name in lost) or any(t and t > due for t in times):
            continue  # it has started, or a later one in its place, but the status does not say so
        if not is_name_taken and not _may_skip_missed_schedule(cron, since, due):
            yield stuck(
                cron,
                f"CronJob {key_of(cron)} has not started a Job for the scheduled time "
                f"{format_time(due)}",
            )


def _may_skip_missed_schedule(cron: CronJob, since: int, due: int) -> bool:
    """Return whether an irregular schedule may have missed several times.

    The controller may then find none of them.
    """
    spec = cron.spec
    if fixed_interval(spec.schedule) is not None:
        return False
    is_long_ago = due - since > 60 * LOOKBACK_MINUTES
    return (
        is_long_ago
        or latest_scheduled_time(spec.schedule, spec.time_zone, since, due - 1) is not None
    )


def scheduled_time_of(seen: ApiEvent) -> int | None:
    """Return the scheduled time of the Job that this write creates, or None for other writes."""
    is_new = seen.kind == Job.kind and seen.verb == "created"
    return (
        parse_time(seen.obj.metadata.annotations.get(SCHEDULED_TIME_ANNOTATION, ""))
        if is_new
        else None
    )


@trigger("kube", sees=(ApiEvent,), of=(Job.kind,), only=Only(verbs=("created",)))
def job_was_created_by_a_fast_clock(
    before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> TriggerResult:
    """A Job is created by a user, or while the clock of a CronJob controller is ahead."""
    controllers = (name for name in after.names if name.startswith(CRON_JOB_CONTROLLER))
    skews = (process_clock(after, name) - after.clock for name in controllers)
    return (not event.by.startswith(CRON_JOB_CONTROLLER) or any(skews)) and (event.uid,)


@transition(
    "kube",
    source="cronjob/utils.go: mostRecentScheduleTime",
    sees=(ApiEvent,),
    of=("Job",),
    unless=job_was_created_by_a_fast_clock,
    # Anomaly T9: a controller whose clock is ahead starts a Job early.
    anomaly="T9",
)
def cronjob_never_starts_job_early(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A CronJob creates no Job before its scheduled time on the API servers' clocks."""
    for event in observed:
        due = scheduled_time_of(event)
        if due is not None and due > event.at:
            yield with_subject(
                event.uid,
                f"{event.sentence()}, {due - event.at} s before its scheduled time; no other Job "
                "will be created until then",
            )
