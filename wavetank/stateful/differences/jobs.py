"""Detects where a Job or a CronJob took another course in the model than in Kubernetes."""

from __future__ import annotations

from collections.abc import Iterator

from attrs import evolve

from wavetank.model.api.batch import Job
from wavetank.model.api.meta import key_of
from wavetank.model.api.times import format_time
from wavetank.model.controllers.cron_job.schedule import Schedule, parse_schedule
from wavetank.model.controllers.cron_job.time_zones import SECONDS_PER_DAY, TimeZone, load_time_zone
from wavetank.model.controllers.job.conditions import is_job_finished
from wavetank.model.controllers.job.indexes import parse_indexes
from wavetank.stateful.differences.history import RunHistory

_EVERY_DAY = parse_schedule("* * * * *")
_LAST_HOUR = 23


def rejected_job_statuses(history: RunHistory) -> Iterator[str]:
    """Yield a cause for each status that ``validateJobStatus`` (pkg/apis/batch) rejects."""
    for old, job in history.writes(Job.kind):
        if old is not None and old.status != job.status and (flaw := _flaw_in_status(job)):
            yield f"Job {key_of(job)} {flaw}; Kubernetes rejects that status, so the Job stalls"


def _flaw_in_status(job: Job) -> str:
    is_exempt = job.spec.suspend and job.spec.completions == 0  # isSuspendedWithZeroCompletions
    if job.status.start_time is None and is_job_finished(job) and not is_exempt:
        return "has finished without having started"
    completions = job.spec.completions or 0
    failed = parse_indexes(job.status.failed_indexes or "", completions)
    if failed and set(failed) & set(parse_indexes(job.status.completed_indexes, completions)):
        return "has an index that has both failed and succeeded"
    return ""


def runs_after_skipped_midnight(history: RunHistory) -> Iterator[str]:
    """Yield a cause for each Job that only Kubernetes starts, on a day without a midnight."""
    for cron in history.end.stored_objects("CronJob"):
        zone = load_time_zone(cron.spec.time_zone)
        if zone is None or zone.changes is None or cron.spec.suspend:
            continue
        since = max(history.start.clock, cron.metadata.creation_timestamp or 0)
        for midnight in _skipped_midnights(zone, since, history.end.clock):
            time = _extra_activation(parse_schedule(cron.spec.schedule), zone, midnight)
            if time is not None and time <= history.end.clock:
                yield (
                    f"Kubernetes also starts a Job of CronJob {key_of(cron)} at "
                    f"{format_time(time)}, because {cron.spec.time_zone} skips that day's midnight"
                )


def _skipped_midnights(zone: TimeZone, after: int, until: int) -> Iterator[int]:
    for day in range(after // SECONDS_PER_DAY, until // SECONDS_PER_DAY + 2):
        time = day * SECONDS_PER_DAY - min(zone.standard, zone.summer)
        if after < time <= until and zone.ahead(time) > zone.ahead(time - 1):
            yield time


def _extra_activation(schedule: Schedule, zone: TimeZone, midnight: int) -> int | None:
    """Return when Kubernetes also starts a Job on the day of a skipped ``midnight``, if it does.

    ``SpecSchedule.Next`` (robfig/cron) checks the day again only when it reaches the hour 0. It
    counts hours from a day that matches, unless it counts the minutes of that day's last hour.
    """
    if schedule.every or _LAST_HOUR in schedule.hours:
        return None
    on_day_before = schedule.after(midnight - SECONDS_PER_DAY - 1, zone)
    if on_day_before is None or on_day_before >= midnight:
        return None
    daily = evolve(_EVERY_DAY, minutes=schedule.minutes, hours=schedule.hours)
    time = daily.after(midnight - 1, zone)
    is_on_that_day = time is not None and time < midnight + _LAST_HOUR * 3600
    return time if is_on_that_day and time != schedule.after(midnight - 1, zone) else None
