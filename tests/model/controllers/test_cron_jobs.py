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
from wavetank.model.assembled.fair_round import fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.controllers.cron_job.controller import CRON_JOB
from wavetank.model.controllers.cron_job.schedule import schedule
from wavetank.model.controllers.cron_job.time_zones import zone_named
from wavetank.model.controllers.job.ttl_after_finished import TIME_TO_LIVE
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
def test_when_a_schedule_comes_round_next(
    text: str, zone: str | None, after: str, comes: str
) -> None:
    clock = zone_named(zone)
    assert clock is not None
    then = schedule(text).after(parse_time(after) or 0, clock)
    assert then is not None
    assert format_time(then) == comes


def test_a_day_that_never_is_never_comes_round() -> None:
    clock = zone_named(None)
    assert clock is not None
    assert schedule("0 0 31 2 *").after(MORNING, clock) is None
    assert zone_named("Europe/Atlantis") is None


def cron(**spec: Any) -> CronJob:
    pod = PodSpec((Container("main", "work:1"),), restart_policy="Never")
    template = JobTemplate(spec=JobSpec(template=PodTemplate(spec=pod)))
    about = ObjectMeta("tick", uid=Uid("uid-cron"), creation_timestamp=MORNING)
    return CronJob(about, CronJobSpec("*/10 * * * *", template, **spec))


def runs(of: CronJob, name: str = "tick-1") -> tuple[CronJob, Job]:
    """The CronJob with a Job that runs."""
    job = Job(ObjectMeta(name, uid=Uid(name), owner_references=(owner_of(of),)))
    reference = ObjectReference(Job.kind, "default", name, job.metadata.uid)
    status = CronJobStatus((reference,), last_schedule_time=MORNING)
    return evolve(of, status=status), job


def asked(driven: Any, minutes: int, *objects: Any, answers: Any = None) -> list[Request]:
    controller = driven(CRON_JOB)
    controller.now = MORNING + 60 * minutes
    controller.sees(*objects)
    found: list[Request] = controller.works(*([] if answers is None else [answers]))
    return found


def test_only_the_latest_of_many_missed_times_is_made_up_for(driven: Any) -> None:
    made, told = asked(driven, 1805, cron())
    assert isinstance(made, Create)
    due = MORNING + 1800 * 60
    assert made.obj.metadata.name == f"tick-{due // 60}"
    assert isinstance(told, UpdateStatus)
    assert told.obj.status.last_schedule_time == due


def test_what_is_too_late_is_left_out(driven: Any) -> None:
    assert asked(driven, 15, cron(starting_deadline_seconds=200)) == []
    assert len(asked(driven, 13, cron(starting_deadline_seconds=200))) == 2


def test_while_a_job_runs_the_next_waits_takes_its_place_or_does_not_care(driven: Any) -> None:
    kinds = {
        policy: [type(each) for each in asked(driven, 15, *runs(cron(concurrency_policy=policy)))]
        for policy in ("Forbid", "Replace", "Allow")
    }
    assert kinds == {
        "Forbid": [],
        "Replace": [Delete, Create, UpdateStatus],
        "Allow": [Create, UpdateStatus],
    }


def test_a_job_that_it_has_started_and_forgotten_is_not_started_again(driven: Any) -> None:
    of = cron()
    _, job = runs(of)

    def answers(request: Request) -> Response:
        if isinstance(request, Create):
            return Response(409, "AlreadyExists")
        return Response(obj=getattr(request, "obj", job))

    told = asked(driven, 15, of, answers=answers)[-1]
    assert isinstance(told, UpdateStatus)
    assert [each.uid for each in told.obj.status.active] == [job.metadata.uid]


def test_of_those_that_have_ended_a_few_are_kept(driven: Any) -> None:
    of = cron(suspend=True, successful_jobs_history_limit=1)
    ended = JobStatus((Condition("Complete"),), start_time=MORNING)
    jobs = [evolve(runs(of, f"tick-{n}")[1], status=ended) for n in range(3)]
    gone = [each.key for each in asked(driven, 15, of, *jobs) if isinstance(each, Delete)]
    assert gone == ["default/tick-0", "default/tick-1"]


def test_a_job_that_has_ended_is_deleted_when_its_time_is_over(driven: Any) -> None:
    ended = JobStatus((Condition("Complete", last_transition_time=100),))
    job = Job(ObjectMeta("done"), JobSpec(ttl_seconds_after_finished=60), ended)
    controller = driven(TIME_TO_LIVE)
    controller.now = 150
    controller.sees(job)
    assert controller.works() == []
    controller.now = 160
    controller.sees(job)
    requests = controller.works(lambda request: Response(obj=job))
    assert isinstance(requests[-1], Delete)


def test_a_cron_job_starts_jobs_that_come_to_their_end() -> None:
    plane = KUBE.start(KubeConfig((example_node("n1", "zone-a"),), objects=(cron(),)))
    plane = KUBE.step(plane, PassTime(600)).world
    for _ in range(3):
        plane = fair_round(KUBE, plane)
    assert [job.status.succeeded for job in plane.objects("Job")] == [1]
