"""What must hold of CronJobs: a Job for each time, and no more than one.

Sources: Kubernetes documentation (CronJob) and ``kubernetes_invariants`` names in brackets. Rules
of this file: when a Job was due is told by schedules of an even pace alone, ``@every 30s`` and
``*/5 * * * *``, and so by a division; nothing of the controller's own reckoning is used.
"""

from __future__ import annotations

import re
from collections.abc import Generator, Iterator

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, history, transition
from wavetank.invariants.kube.jobs import told
from wavetank.invariants.kube.letting_in import bounds
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.apiserver.requests import Create
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

CRON_JOBS = ProcessName("cronjob-controller")
SCHEDULED = "batch.kubernetes.io/cronjob-scheduled-timestamp"
DOCS = "Kubernetes documentation: CronJob"

_EVERY = re.compile(r"@every (\d+)s\Z")
_MINUTES = re.compile(r"\*/(\d+) \* \* \* \*\Z")

Started = FrozenMap[str, int]


def _time_of(seen: ApiEvent) -> str | None:
    """For which CronJob and time a new Job was started, None for any other event."""
    if seen.kind != Job.kind or seen.verb != "created":
        return None
    owner, at = controller_of(seen.obj), seen.obj.metadata.annotations.get(SCHEDULED)
    return None if owner is None or at is None else f"{owner.uid} {at}"


def _none(plane: ControlPlane) -> Started:
    return FrozenMap()


@ghost("kube", start=_none, sees=(ApiEvent,))
def started_jobs(
    started: Started, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> Started:
    """How many Jobs there have been, by CronJob and time."""
    time = _time_of(seen)
    return started if time is None else started.set(time, started.get(time, 0) + 1)


@transition(
    "kube",
    source=f"{DOCS}, limitations [CRON-1]",
    sees=(ApiEvent,),
    ghosts=(started_jobs,),
    of=("Job",),
)
def a_time_has_one_job(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    started: Started,
) -> Iterator[str]:
    """A CronJob starts no second Job for the same time, not even when the first is gone.

    Of one that is deleted itself, and still shown, a controller knows no better. Nor of one that
    keeps no history, where its cache shows the end of a Job before its own note of the start.
    """
    for seen in observed:
        time = _time_of(seen)
        if time is not None and started[time] > 1 and _keeps_history(after, seen):
            at = seen.obj.metadata.annotations[SCHEDULED]
            yield f"{seen.sentence()}: it is Job number {started[time]} for {at}"


def _keeps_history(plane: ControlPlane, seen: ApiEvent) -> bool:
    """Whether the CronJob of a new Job stays, and keeps some that have ended, well or not."""
    owner = controller_of(seen.obj)
    return owner is not None and any(
        each.spec.successful_jobs_history_limit and each.spec.failed_jobs_history_limit
        for each in plane.objects(CronJob.kind)
        if each.metadata.uid == owner.uid and not is_deleting(each)
    )


@history("kube", source=f"{DOCS}, concurrency policy [CRON-2]", sees=(Asked,), by=(CRON_JOBS,))
def jobs_that_may_not_overlap_do_not(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """With the policy Forbid no Job is started while one runs that the CronJob tells of.

    Of one that its status does not show yet the controller knows nothing.
    """
    if seen.process != CRON_JOBS or not isinstance(seen.request, Create):
        return
    cron = seen.view.get(CronJob, str(seen.key))
    if cron is None or cron.spec.concurrency_policy != "Forbid":
        return
    active = {each.uid for each in cron.status.active}
    for job in seen.view.managed_by(Job, cron.metadata.uid):
        if job.metadata.uid not in active:
            continue
        if not told(job.status, "Complete") and not told(job.status, "Failed"):
            yield f"{seen.sentence()}, while Job {key_of(job)} still runs"


def seconds_between(schedule: str) -> int | None:
    """How many seconds are between two times of an even schedule, None for any other."""
    every, minutes = _EVERY.match(schedule), _MINUTES.match(schedule)
    if every is not None:
        return int(every[1])
    if schedule == "* * * * *":
        return 60
    if minutes is not None and 60 % int(minutes[1]) == 0:
        return 60 * int(minutes[1])
    return None


@eventually(
    "kube",
    source=f"{DOCS}; kubernetes/kubernetes issue 42649 [CRON-LIVE]",
    within=rounds_to_rest,
)
def cron_jobs_keep_up(plane: ControlPlane) -> Iterator[str]:
    """However long nothing could be started: from then on each time has its Job again."""
    if CRON_JOBS not in plane.processes:
        return
    for cron in plane.objects(CronJob.kind):
        spec, pace = cron.spec, seconds_between(cron.spec.schedule)
        waits = spec.concurrency_policy == "Forbid" and cron.status.active
        waits = waits or bounds(plane, cron.metadata.namespace, "count/jobs.batch")
        if pace is None or spec.suspend or waits or is_deleting(cron):
            continue
        last = cron.status.last_schedule_time or cron.metadata.creation_timestamp
        late = plane.clock - last
        if late > 2 * pace + 20:
            yield f"CronJob {key_of(cron)} runs every {pace} s, and has started none for {late} s"
