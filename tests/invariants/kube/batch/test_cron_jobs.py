"""The invariants of cron schedules and history limits, on valid and invalid input."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve

from tests.invariants.kube.monitor_inputs import (
    NOW,
    cron,
    request_violations,
    status_update,
)
from wavetank.core.defects.bank import defect_named
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.batch.cron_jobs import SCHEDULED_TIME_ANNOTATION
from wavetank.invariants.kube.oracle.cron import latest_scheduled_time
from wavetank.invariants.reference.batch.cron_jobs import (
    cronjob_prunes_only_oldest_finished_jobs,
    cronjob_replace_deletes_running_jobs_first,
    cronjob_starts_only_latest_run_within_deadline,
    cronjob_status_active_lists_running_jobs,
)
from wavetank.model.api.batch import (
    CronJob,
    CronJobStatus,
    Job,
    JobSpec,
    JobStatus,
)
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import Condition, ObjectMeta, key_of
from wavetank.model.api.service import ObjectReference
from wavetank.model.api.times import format_time
from wavetank.model.apiserver.requests import Create, Delete
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.process_actions import CatchUp, Reconcile
from wavetank.model.frozen_map import FrozenMap


def scheduled_job_create(at: str) -> Create:
    notes = FrozenMap({SCHEDULED_TIME_ANNOTATION: f"2026-03-29T{at}:00Z"})
    return Create(Job(ObjectMeta("tick-1", annotations=notes)))


@pytest.mark.parametrize(
    ("it", "at", "complaint"),
    [
        (cron("*/5 * * * *"), "01:05", ""),
        (cron("*/5 * * * *"), "01:00", "has the more recent time 2026-03-29T01:05:00Z"),
        (cron("1-59/2 * * * *"), "01:04", "has the more recent time 2026-03-29T01:05:00Z"),
        (cron("0 3 * mar sun", "Europe/Berlin"), "01:00", ""),
        (cron("0 2 * * *", "Europe/Berlin"), "01:00", "does not include that time"),
        (cron("0 1 28 * sun"), "01:00", ""),
        (cron("0 1 28 * *"), "01:00", "does not include that time"),
        (
            cron("* 0 * * *", starting_deadline_seconds=60),
            "00:59",
            "startingDeadlineSeconds=60 has passed",
        ),
        (cron("* * * * *", suspend=True), "01:05", "suspended"),
    ],
)
def test_jobs_start_at_their_scheduled_time(it: CronJob, at: str, complaint: str) -> None:
    found = request_violations(
        cronjob_starts_only_latest_run_within_deadline, scheduled_job_create(at), it
    )
    assert found == [] if not complaint else complaint in found[0]


def finished_job(name: str, type: str, at: int) -> Job:
    metadata = ObjectMeta(name, uid=name, owner_references=(owner_of(cron("* * * * *")),))
    return Job(metadata, JobSpec(), JobStatus((Condition(type),), at, at))


def test_cron_job_tracks_and_retains_its_jobs() -> None:
    old, new = finished_job("tick-1", "Complete", 60), finished_job("tick-2", "Complete", 120)
    tick = cron("* * * * *", successful_jobs_history_limit=1)
    monitor: Any = cronjob_prunes_only_oldest_finished_jobs
    assert request_violations(monitor, Delete("Job", key_of(old)), tick, old, new) == []
    assert (
        "within the history limit of 1"
        in request_violations(monitor, Delete("Job", key_of(new)), tick, old, new)[0]
    )
    monitor = cronjob_status_active_lists_running_jobs
    right = CronJobStatus(last_successful_time=120)
    assert request_violations(monitor, status_update(tick, right), tick, old, new) == []
    runs = evolve(right, active=(ObjectReference("Job", "default", "tick-2", "tick-2"),))
    assert (
        "lists Job tick-2, which has finished"
        in request_violations(monitor, status_update(tick, runs), tick, new)[0]
    )
    other = evolve(tick, spec=evolve(tick.spec, concurrency_policy="Replace"), status=runs)
    begun = evolve(new, status=JobStatus())
    monitor = cronjob_replace_deletes_running_jobs_first
    assert (
        "without first deleting the running Job tick-2"
        in request_violations(monitor, Create(new), other, begun)[0]
    )


def test_times_are_formatted_as_in_the_api() -> None:
    assert latest_scheduled_time("0 3 * * *", "Europe/Berlin", 0, NOW) == NOW - 300
    assert format_time(NOW - 300) == "2026-03-29T01:00:00Z"


@pytest.mark.slow
def test_a_job_counts_as_started_although_a_conflict_kept_it_out_of_the_status():
    invariant = lookup_invariant(KUBE, "cronjob_resumes_after_missed_schedules")
    run = Run(KUBE, defect_named("T9").config, Checker.of(KUBE, [invariant]))
    name = "cronjob-controller"
    steps = [PassTime(10), PassTime(10), CatchUp(name), PassTime(310), Reconcile(name)]
    assert not run.follow(steps)
    assert run.actions == steps
    assert not run.settle()
