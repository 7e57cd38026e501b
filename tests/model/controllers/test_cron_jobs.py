"""Schedules, the clocks that they go by, and the Jobs that come of them."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve

from wavetank.model.api.batch import (
    CronJob,
    CronJobSpec,
    CronJobStatus,
    Job,
    JobSpec,
    JobStatus,
    JobTemplate,
)
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import Condition, ObjectMeta
from wavetank.model.api.pod import Container, PodSpec, PodTemplate
from wavetank.model.api.service import ObjectReference
from wavetank.model.api.times import format_time, parse_time
from wavetank.model.apiserver.requests import Create, Delete, Request, Response, UpdateStatus
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.controllers.cron_job.controller import CRON_JOB_CONTROLLER
from wavetank.model.controllers.cron_job.schedule import parse_schedule
from wavetank.model.controllers.cron_job.time_zones import load_time_zone
from wavetank.model.controllers.job.ttl_after_finished import TTL_AFTER_FINISHED_CONTROLLER
from wavetank.model.semantic_types import Uid

MORNING = parse_time("2026-03-02T08:00:00Z") or 0


@pytest.mark.parametrize(
    ("text", "zone", "after", "comes"),
    [
        ("*/15 * * * *", None, "2026-03-02T08:07:30Z", "2026-03-02T08:15:00Z"),
        ("0 0 29 2 *", None, "2026-03-02T08:00:00Z", "2028-02-29T00:00:00Z"),
        ("0 9 13 * fri", None, "2026-03-02T09:00:00Z", "2026-03-06T09:00:00Z"),
        ("@every 1h30m", None, "2026-03-02T08:00:00Z", "2026-03-02T09:30:00Z"),
        ("0 9 * * *", "Europe/Berlin", "2026-03-02T08:00:00Z", "2026-03-03T08:00:00Z"),
        ("0 9 * * *", "Europe/Berlin", "2026-07-02T08:00:00Z", "2026-07-03T07:00:00Z"),
        # At two in the morning of 29 March clocks go to three.
        ("30 2 * * *", "Europe/Berlin", "2026-03-28T12:00:00Z", "2026-03-30T00:30:00Z"),
    ],
)
def test_next_schedule_time(text: str, zone: str | None, after: str, comes: str) -> None:
    clock = load_time_zone(zone)
    assert clock is not None
    then = parse_schedule(text).after(parse_time(after) or 0, clock)
    assert then is not None
    assert format_time(then) == comes


def test_impossible_date_is_never_scheduled() -> None:
    clock = load_time_zone(None)
    assert clock is not None
    assert parse_schedule("0 0 31 2 *").after(MORNING, clock) is None
    assert load_time_zone("Europe/Atlantis") is None


def cron_job(**spec: Any) -> CronJob:
    pod = PodSpec((Container("main", "work:1"),), restart_policy="Never")
    template = JobTemplate(spec=JobSpec(template=PodTemplate(spec=pod)))
    about = ObjectMeta("tick", uid=Uid("uid-cron"), creation_timestamp=MORNING)
    return CronJob(about, CronJobSpec("*/10 * * * *", template, **spec))


def with_active_job(of: CronJob, name: str = "tick-1") -> tuple[CronJob, Job]:
    """The CronJob with a Job that runs."""
    job = Job(ObjectMeta(name, uid=Uid(name), owner_references=(owner_of(of),)))
    reference = ObjectReference(Job.kind, "default", name, job.metadata.uid)
    status = CronJobStatus((reference,), last_schedule_time=MORNING)
    return evolve(of, status=status), job


def requests_after_minutes(
    driven: Any, minutes: int, *objects: Any, answers: Any = None
) -> list[Request]:
    controller = driven(CRON_JOB_CONTROLLER)
    controller.now = MORNING + 60 * minutes
    controller.sees(*objects)
    found: list[Request] = controller.works(*([] if answers is None else [answers]))
    return found


def test_only_the_latest_missed_schedule_starts_a_job(driven: Any) -> None:
    made, reported = requests_after_minutes(driven, 1805, cron_job())
    assert isinstance(made, Create)
    due = MORNING + 1800 * 60
    assert made.obj.metadata.name == f"tick-{due // 60}"
    assert isinstance(reported, UpdateStatus)
    assert reported.obj.status.last_schedule_time == due


def test_schedule_past_starting_deadline_is_skipped(driven: Any) -> None:
    assert requests_after_minutes(driven, 15, cron_job(starting_deadline_seconds=200)) == []
    assert len(requests_after_minutes(driven, 13, cron_job(starting_deadline_seconds=200))) == 2


def test_concurrency_policy_forbid_replace_allow(driven: Any) -> None:
    kinds = {
        policy: [
            type(each)
            for each in requests_after_minutes(
                driven, 15, *with_active_job(cron_job(concurrency_policy=policy))
            )
        ]
        for policy in ("Forbid", "Replace", "Allow")
    }
    assert kinds == {
        "Forbid": [],
        "Replace": [Delete, Create, UpdateStatus],
        "Allow": [Create, UpdateStatus],
    }


def test_job_missing_from_status_is_not_started_again(driven: Any) -> None:
    of = cron_job()
    _, job = with_active_job(of)

    def answers(request: Request) -> Response:
        if isinstance(request, Create):
            return Response(409, "AlreadyExists")
        return Response(obj=getattr(request, "obj", job))

    reported = requests_after_minutes(driven, 15, of, answers=answers)[-1]
    assert isinstance(reported, UpdateStatus)
    assert [each.uid for each in reported.obj.status.active] == [job.metadata.uid]


def test_finished_jobs_are_pruned_to_the_history_limit(driven: Any) -> None:
    of = cron_job(suspend=True, successful_jobs_history_limit=1)
    ended = JobStatus((Condition("Complete"),), start_time=MORNING)
    jobs = [evolve(with_active_job(of, f"tick-{n}")[1], status=ended) for n in range(3)]
    gone = [
        each.key
        for each in requests_after_minutes(driven, 15, of, *jobs)
        if isinstance(each, Delete)
    ]
    assert gone == ["default/tick-0", "default/tick-1"]


def test_finished_job_is_deleted_after_its_ttl(driven: Any) -> None:
    ended = JobStatus((Condition("Complete", last_transition_time=100),))
    job = Job(ObjectMeta("done"), JobSpec(ttl_seconds_after_finished=60), ended)
    controller = driven(TTL_AFTER_FINISHED_CONTROLLER)
    controller.now = 150
    controller.sees(job)
    assert controller.works() == []
    controller.now = 160
    controller.sees(job)
    requests = controller.works(lambda request: Response(obj=job))
    assert isinstance(requests[-1], Delete)


def test_cron_job_starts_jobs_that_complete() -> None:
    plane = KUBE.start(KubeConfig((example_node("n1", "zone-a"),), objects=(cron_job(),)))
    plane = KUBE.step(plane, PassTime(600)).state
    for _ in range(3):
        plane = run_fair_round(KUBE, plane)
    assert [job.status.succeeded for job in plane.objects("Job")] == [1]
