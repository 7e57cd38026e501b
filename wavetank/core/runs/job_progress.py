"""What the Jobs of a run have yet to do, and whether its CronJobs only repeat themselves.

A cluster with a CronJob never becomes quiet, so these decide when a run of it may end.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache
from typing import Any

from wavetank.invariants.deadlines.timers import seconds_until_timers
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.coordination import Lease
from wavetank.model.api.cron_syntax import cron_schedule_error
from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.controllers.cron_job.schedule import parse_schedule
from wavetank.model.controllers.cron_job.time_zones import load_time_zone
from wavetank.model.controllers.job.conditions import is_job_finished
from wavetank.model.machines.container import ContainerRun

EQUAL_INTERVALS = 8
"""The number of coming intervals that must be equal for a schedule to count as periodic."""


def workload_of(job: Job) -> str:
    """Return the key of a Job's owner, such as a CronJob, or else its own."""
    owner = controller_of(job)
    return key_of(job) if owner is None else f"{job.metadata.namespace}/{owner.name}"


def job_containers(plane: ControlPlane) -> Iterator[tuple[Job, Pod, ContainerRun]]:
    """Yield the containers on the nodes that belong to unfinished Jobs."""
    jobs = {each.metadata.uid: each for each in plane.objects(Job) if not is_job_finished(each)}
    if jobs:
        for pod in plane.objects(Pod):
            owner = controller_of(pod)
            machine = plane.machines.get(pod.spec.node_name)
            if owner and owner.uid in jobs and machine and pod.metadata.uid in machine.pods:
                for container in machine.pods[pod.metadata.uid].containers:
                    yield jobs[owner.uid], pod, container


class AwaitedJobs:
    """The first unfinished Jobs of each workload that a part of a run has seen."""

    def __init__(self) -> None:
        self._uids: dict[str, set[str]] = {}

    def are_running(self, plane: ControlPlane) -> bool:
        """Record an idle state. Return whether time alone brings one of them nearer to its end."""
        if not plane.config.scripts_containers:
            return False
        unfinished = [each for each in plane.objects(Job) if not is_job_finished(each)]
        for job in [each for each in unfinished if workload_of(each) not in self._uids]:
            self._uids.setdefault(workload_of(job), set()).add(job.metadata.uid)
        timed = {
            job.metadata.uid
            for job, _, container in job_containers(plane)
            if container.starts_at or (container.state == "running" and container.ends_at)
        }
        return any(
            job.metadata.uid in timed or _has_timer(job)
            for job in unfinished
            if job.metadata.uid in self._uids[workload_of(job)]
        )


def _has_timer(job: Job) -> bool:
    """Return whether a Job has a deadline, or is in its backoff delay."""
    is_backing_off = job.status.failed and not (job.status.active or job.status.terminating)
    return bool(job.spec.active_deadline_seconds or is_backing_off) and not job.spec.suspend


class CronPeriods:
    """Compares the idle states in which a CronJob is about to start a Job.

    Two are alike if they have the same objects and timers, except for Leases and the finished Jobs
    of CronJobs. A quota that counts finished Jobs is an object, so it makes the states differ.
    """

    def __init__(self, not_before: int) -> None:
        # No state repeats another before that time, since some controllers act without timers.
        self._not_before = not_before
        self._earlier: list[object] = []

    def repeats(self, plane: ControlPlane, seconds: int) -> bool:
        """Record an idle state. Return whether a Job is due in ``seconds``, as in one like it."""
        cron_jobs = [each for each in plane.objects(CronJob) if not each.spec.suspend]
        waits = [_seconds_until_due(each, plane.clock) for each in cron_jobs]
        if None in waits or seconds not in waits:
            return False
        ages = [
            None if time is None else plane.clock - time
            for each in cron_jobs
            for time in (each.status.last_schedule_time, each.status.last_successful_time)
        ]
        view = waits, ages, seconds_until_timers(plane), list(_lasting_objects(plane))
        if view in self._earlier:
            return plane.clock >= self._not_before
        self._earlier.append(view)
        return False


def _seconds_until_due(cron_job: CronJob, now: int) -> int | None:
    """Return the seconds until the next run, or None unless it has run and is periodic."""
    last = cron_job.status.last_schedule_time
    if last is None or cron_schedule_error(cron_job.spec.schedule):
        return None
    period = _period_after(cron_job.spec.schedule, cron_job.spec.time_zone, last)
    return None if period is None else last + period - now


@lru_cache(256)
def _period_after(schedule: str, time_zone: str | None, time: int) -> int | None:
    zone = load_time_zone(time_zone)
    intervals = set()
    for _ in range(EQUAL_INTERVALS):
        if zone is None or (following := parse_schedule(schedule).after(time, zone)) is None:
            return None
        intervals.add(following - time)
        time = following
    return intervals.pop() if len(intervals) == 1 else None


def _lasting_objects(plane: ControlPlane) -> Iterator[Any]:
    """Yield the stored objects, without those that change in every period."""
    history = {
        e.metadata.uid for e in plane.objects(Job) if is_job_finished(e) and controller_of(e)
    }
    for entry in plane.store.keys.values():
        obj = entry.value
        if isinstance(obj, Pod):
            owner = controller_of(obj)
            if not (is_terminal(obj) and owner and owner.uid in history):
                yield obj
        elif isinstance(obj, Job):
            if obj.metadata.uid not in history:
                yield obj
        elif not isinstance(obj, CronJob | Lease):
            yield obj
