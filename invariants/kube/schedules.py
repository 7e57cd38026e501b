"""What a CronJob's schedule means on the wall of its time zone, and what is kept of its Jobs.

Sources: Kubernetes documentation (CronJob: schedule syntax, time zones, concurrency policy, history
limits), crontab(5), and ``kubernetes_invariants`` names in brackets. Rules of this file: minutes
are tried one by one, and none is reckoned. Of zones in which clocks are changed only those of
central Europe are known: an hour ahead of UTC, and two from the last Sunday of March to that of
October, at one o'clock UTC.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from functools import lru_cache

from wavetank.invariants.invariant import eventually, history
from wavetank.invariants.kube.cron_jobs import seconds_between
from wavetank.invariants.kube.jobs import told
from wavetank.invariants.kube.letting_in import bounds
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.times import format_time, parse_time
from wavetank.model.apiserver.requests import Create, Delete, UpdateStatus
from wavetank.model.client.observed import Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.sorts import ProcessName

CRON_JOBS = ProcessName("cronjob-controller")
SCHEDULED = "batch.kubernetes.io/cronjob-scheduled-timestamp"
DOCS = "Kubernetes documentation: CronJob"

CENTRAL_EUROPE = ("Europe/Berlin", "Europe/Paris", "Europe/Vienna")
MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
DAYS = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")

SOON = 30
"""Seconds in which a Job starts that nothing holds up."""

LOOKED_BACK = 24 * 60
"""Minutes for which a later time of the schedule is looked for."""


def _last_sunday(year: str, month: str) -> int:
    """When clocks are changed in that month, in seconds since 1970."""
    for day in range(31, 24, -1):
        at = parse_time(f"{year}-{month}-{day}T01:00:00Z") or 0
        if _weekday(at) == 0:
            return at
    return 0


def _weekday(at: int) -> int:
    """0 is Sunday. The fourth of January 1970 was one."""
    return (at // 86400 - 3) % 7


def _on_the_wall(at: int, zone: str | None) -> int | None:
    """What clocks of the zone say, None for a zone that is not known here."""
    if zone in (None, "UTC", "Etc/UTC"):
        return at
    if zone not in CENTRAL_EUROPE:
        return None
    year = format_time(at)[:4]
    is_summer = _last_sunday(year, "03") <= at < _last_sunday(year, "10")
    return at + (7200 if is_summer else 3600)


def _names(field: str, number: int, least: int, words: tuple[str, ...]) -> bool:
    """Whether one field of a schedule names this number."""
    for part in field.lower().split(","):
        span, _, step = part.partition("/")
        first, dash, last = span.partition("-")
        if first in ("*", "?"):
            begins, ends = least, 99
        else:
            begins = words.index(first) + least if first in words else int(first)
            ends = begins
            if dash:
                ends = words.index(last) + least if last in words else int(last)
            elif step:
                ends = 99
        if begins <= number <= ends and (number - begins) % int(step or 1) == 0:
            return True
    return False


@lru_cache(maxsize=4096)
def comes_round(schedule: str, zone: str | None, at: int) -> bool | None:
    """Whether the schedule names this minute; None where that is not told here."""
    wall, fields = _on_the_wall(at, zone), schedule.split()
    if wall is None or len(fields) != 5 or at % 60:
        return None if wall is None or len(fields) != 5 else False
    date = format_time(wall)
    month, day, hour, minute = (int(date[n : n + 2]) for n in (5, 8, 11, 14))
    of_month = _names(fields[2], day, 1, ())
    of_week = _names(fields[4], _weekday(wall), 0, DAYS)
    both = any(part.removesuffix("/1") in "*?" for n in (2, 4) for part in fields[n].split(","))
    return (
        _names(fields[0], minute, 0, ())
        and _names(fields[1], hour, 0, ())
        and _names(fields[3], month, 1, MONTHS)
        and (of_month and of_week if both else of_month or of_week)
    )


def latest(schedule: str, zone: str | None, after: int, until: int) -> int | None:
    """The last minute after the first of these up to the second, None for none within a day."""
    last = until // 60 * 60
    for at in range(last, max(after, last - 60 * LOOKED_BACK), -60):
        if comes_round(schedule, zone, at):
            return at
    return None


@history(
    "kube",
    source=f"{DOCS}, schedule syntax, time zones, deadline for delayed start [CRON-3]",
    sees=(Asked,),
    by=(CRON_JOBS,),
)
def a_job_starts_when_its_schedule_says(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A Job is started for the latest time that its schedule names, and not too late."""
    request = seen.request
    if not isinstance(request, Create) or not isinstance(request.obj, Job):
        return
    cron, now, said = seen.view.get(CronJob, str(seen.key)), seen.view.now, seen.sentence()
    at = parse_time(request.obj.metadata.annotations.get(SCHEDULED, ""))
    if cron is None or at is None:
        yield f"{said}: nothing says for which time"
        return
    spec, deadline = cron.spec, cron.spec.starting_deadline_seconds
    when, made = format_time(at), cron.metadata.creation_timestamp
    if at > now or at <= min(made, cron.status.last_schedule_time or made):  # clients may say so
        yield f"{said} for {when}: it is {format_time(now)}, and the CronJob younger or not due"
    if deadline is not None and at + deadline <= now:
        yield f"{said} for {when}: it is {format_time(now)}, {deadline} s are the most"
    if spec.suspend or is_deleting(cron):
        yield f"{said}, though the CronJob is suspended or being deleted"
    is_due = comes_round(spec.schedule, spec.time_zone, at)
    later = latest(spec.schedule, spec.time_zone, at, now) if is_due is not None else None
    if is_due is False or later is not None:
        instead = "no such time" if later is None else format_time(later)
        yield f"{said} for {when}: {spec.schedule} names {instead}"


@history(
    "kube",
    source=f"{DOCS}, concurrency policy [CRON-2]",
    start=(),
    sees=(ReconcileBegan, Asked),
    by=(CRON_JOBS,),
)
def who_is_replaced_goes_first(
    gone: tuple[str, ...], seen: ReconcileBegan | Asked
) -> Generator[str, None, tuple[str, ...]]:
    """With the policy Replace the Jobs that still run are deleted before the next one starts."""
    if isinstance(seen, ReconcileBegan):
        return ()
    request = seen.request
    if isinstance(request, Delete):
        return (*gone, request.key)
    cron = seen.view.get(CronJob, str(seen.key))
    if not isinstance(request, Create) or cron is None:
        return gone
    if cron.spec.concurrency_policy == "Replace":
        for each in cron.status.active:
            job = seen.view.get(Job, f"{each.namespace}/{each.name}")
            if job is None or not _is_of(job, cron) or is_deleting(job) or key_of(job) in gone:
                continue
            if not told(job.status, "Complete") and not told(job.status, "Failed"):
                yield f"{seen.sentence()}: Job {each.name} still runs"
    return gone


@history("kube", source=f"{DOCS}, status", sees=(Asked,), by=(CRON_JOBS,))
def a_cron_job_tells_of_its_jobs(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A CronJob tells of its Jobs that run, and of none that has ended; its times never fall."""
    request = seen.request
    if not isinstance(request, UpdateStatus) or not isinstance(request.obj, CronJob):
        return
    cron, was = request.obj, seen.view.get(CronJob, str(seen.key))
    if was is None:
        return
    jobs = {job.metadata.uid: job for job in seen.view.managed_by(Job, cron.metadata.uid)}
    for each in cron.status.active:
        job = jobs.get(each.uid)
        if job is not None and (told(job.status, "Complete") or told(job.status, "Failed")):
            yield f"{seen.sentence()}: it tells that {each.name} runs, which has ended"
    listed = {each.uid for each in cron.status.active}
    for each in was.status.active:
        job = jobs.get(each.uid)
        is_over = job is None or told(job.status, "Complete") or told(job.status, "Failed")
        if not is_over and each.uid not in listed and cron.spec.concurrency_policy != "Replace":
            yield f"{seen.sentence()}: it does not tell of {each.name}, which runs"
    for field in ("last_schedule_time", "last_successful_time"):
        old, new = getattr(was.status, field) or 0, getattr(cron.status, field) or 0
        if new < old:
            yield f"{seen.sentence()}: {field} goes from {format_time(old)} to {format_time(new)}"
    ends = [job.status.completion_time or 0 for job in jobs.values()]
    if max(ends, default=0) > (cron.status.last_successful_time or 0):
        yield f"{seen.sentence()}: it does not tell when a Job has succeeded last"


@history("kube", source=f"{DOCS}, jobs history limits", sees=(Asked,), by=(CRON_JOBS,))
def jobs_that_run_are_kept(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A CronJob deletes Jobs that have ended, the oldest first; others only to replace them."""
    request = seen.request
    if not isinstance(request, Delete) or request.kind != Job.kind:
        return
    cron, job = seen.view.get(CronJob, str(seen.key)), seen.view.get(Job, request.key)
    if cron is None or job is None:
        return
    owner = controller_of(job)
    is_listed = any(each.name == job.metadata.name for each in cron.status.active)
    if is_listed and cron.spec.concurrency_policy == "Replace" and not _is_of(job, cron):
        return  # it goes by the names in its status, whoever has those Jobs by now
    if owner is None or owner.uid != cron.metadata.uid:
        yield f"{seen.sentence()}, which is not its own"
    for type in ("Complete", "Failed"):
        if told(job.status, type):
            jobs = seen.view.managed_by(Job, cron.metadata.uid)
            alike = [each for each in jobs if told(each.status, type)]
            younger = [each for each in alike if _started(each) >= _started(job)]
            if len(younger) <= _kept(cron, type):
                yield f"{seen.sentence()}: {len(younger)} are {type}, {_kept(cron, type)} are kept"
            return
    if cron.spec.concurrency_policy != "Replace":
        yield f"{seen.sentence()}, which runs"


def _started(job: Job) -> int:
    return job.status.start_time or 0


def _kept(cron: CronJob, type: str) -> int:
    spec = cron.spec
    is_well = type == "Complete"
    return spec.successful_jobs_history_limit if is_well else spec.failed_jobs_history_limit


@eventually("kube", source=f"{DOCS} [CRON-LIVE]", within=rounds_to_rest)
def no_time_of_a_schedule_is_missed(plane: ControlPlane) -> Iterator[str]:
    """A time that a schedule names has its Job soon, and old Jobs are cleared away."""
    if CRON_JOBS not in plane.processes:
        return
    now = plane.now(plane.processes[CRON_JOBS])
    for cron in plane.objects(CronJob.kind):
        spec, status = cron.spec, cron.status
        if is_deleting(cron):
            continue
        jobs = [job for job in plane.objects(Job.kind) if _is_of(job, cron)]
        syncs_soon = not spec.suspend and 0 < (seconds_between(spec.schedule) or 0) <= 300
        for type in ("Complete", "Failed") if syncs_soon else ():
            ended = sum(told(job.status, type) is not None for job in jobs)
            if ended > _kept(cron, type) + 1:  # the next sync may not have come yet
                yield f"CronJob {key_of(cron)} has {ended} Jobs that are {type}"
        waits = spec.concurrency_policy == "Forbid" and status.active
        waits = waits or bounds(plane, cron.metadata.namespace, "count/jobs.batch")
        deadline = spec.starting_deadline_seconds
        if spec.suspend or waits or (deadline is not None and deadline < SOON):
            continue
        since = status.last_schedule_time or cron.metadata.creation_timestamp
        due = latest(spec.schedule, spec.time_zone, since, now - SOON)
        if due is None:
            continue
        namesake = plane.object(Job.kind, f"{key_of(cron)}-{due // 60}")
        is_taken = namesake is not None and not _is_of(namesake, cron)
        if not is_taken and not _may_be_overlooked(cron, since, due):
            yield f"CronJob {key_of(cron)} has started nothing for {format_time(due)}"


def _may_be_overlooked(cron: CronJob, since: int, due: int) -> bool:
    """Of several missed times of an uneven schedule the controller may find none."""
    spec = cron.spec
    if seconds_between(spec.schedule) is not None:
        return False
    is_long_ago = due - since > 60 * LOOKED_BACK
    return is_long_ago or latest(spec.schedule, spec.time_zone, since, due - 1) is not None


def _is_of(job: Job, cron: CronJob) -> bool:
    owner = controller_of(job)
    return owner is not None and owner.uid == cron.metadata.uid
