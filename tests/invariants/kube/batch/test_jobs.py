"""The invariants of Job counts and of Job creation by CronJobs, on valid and invalid input."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import pytest
from attrs import evolve

from tests.invariants.kube.apiserver.test_updates import PLANE, STEP, event
from wavetank.invariants.kube.batch.cron_jobs import (
    CRON_JOB_CONTROLLER,
    SCHEDULED_TIME_ANNOTATION,
)
from wavetank.invariants.kube.batch.job_status import job_succeeded_and_failed_never_decrease
from wavetank.invariants.kube.oracle.names import JOB_CONTROLLER
from wavetank.invariants.reference.batch.cron_job_duplicates import (
    cronjob_creates_one_job_per_scheduled_time,
)
from wavetank.invariants.reference.batch.cron_jobs import cronjob_forbid_prevents_concurrent_jobs
from wavetank.invariants.reference.batch.job_pods import job_creates_no_surplus_despite_cache_lag
from wavetank.invariants.reference.batch.job_status import (
    FinishedPods,
    finished_job_pods,
    job_complete_or_failed_condition_is_justified,
    job_counts_each_pod_once,
)
from wavetank.model.api.batch import CronJob, CronJobSpec, CronJobStatus, Job, JobSpec, JobStatus
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import Condition, ObjectMeta, OwnerReference, key_of
from wavetank.model.api.pod import Pod, PodStatus
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.service import ObjectReference
from wavetank.model.apiserver.requests import Create, Delete, UpdateStatus
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.client.index import InformerCache
from wavetank.model.client.observed import Asked
from wavetank.model.client.view import View
from wavetank.model.cluster.config import batch_job
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Uid

JOB = evolve(
    batch_job(JobSpec(2, 2, 1, LabelSelector())), metadata=ObjectMeta("work", uid=Uid("job"))
)
NEW = JobStatus()
ONE_OF_EACH = FinishedPods(frozenset({("job", "pod-1")}), frozenset({("job", "pod-2")}))


def status_violations(status: JobStatus, before: JobStatus = NEW) -> list[str]:
    """What is said of a Job whose status becomes this one, with one pod of either sort."""
    was, now = (evolve(JOB, status=each) for each in (before, status))
    written = (event("updated", was, now, UpdateStatus(now)),)
    about: list[Iterable[str]] = [
        job_counts_each_pod_once(PLANE, STEP, PLANE, written, ONE_OF_EACH),
        job_complete_or_failed_condition_is_justified(PLANE, STEP, PLANE, written, ONE_OF_EACH),
        job_succeeded_and_failed_never_decrease(PLANE, STEP, PLANE, written),
    ]
    return [sentence for each in about for sentence in each]


def test_accurate_job_status_is_accepted() -> None:
    assert status_violations(JobStatus(succeeded=1, failed=1)) == []


@pytest.mark.parametrize(
    ("before", "after", "complaint"),
    [
        (JobStatus(), JobStatus(succeeded=2), "reports 2 succeeded pods, but only 1 succeeded"),
        (
            JobStatus(succeeded=1),
            JobStatus(),
            "the succeeded count of Job default/work decreased from 1 to 0",
        ),
        (JobStatus(), JobStatus((Condition("Complete"),)), "Complete with only 1 of 2 completions"),
        (
            JobStatus(),
            JobStatus((Condition("Failed", reason="BackoffLimitExceeded"),)),
            "after only 1 pod failure, but backoffLimit=1",
        ),
        (
            JobStatus((Condition("Failed"),)),
            JobStatus(),
            "lost its Failed condition, which is final",
        ),
    ],
)
def test_inaccurate_job_status_is_reported(
    before: JobStatus, after: JobStatus, complaint: str
) -> None:
    (sentence,) = status_violations(after, before)
    assert complaint in sentence


def observed_request(process: str, request: Any, *objects: Any, memory: Any = None) -> Asked:
    """A process asks for something while it sees these objects."""
    kinds = tuple(dict.fromkeys((*(obj.kind for obj in objects), "Pod", "Job")))
    caches = tuple(
        InformerCache.of(
            FrozenMap({key_of(obj): CachedObject(obj, 1) for obj in objects if obj.kind == kind})
        )
        for kind in kinds
    )
    view = View(kinds, caches, 100)
    return Asked(process, key_of(objects[0]), request, True, view, memory)  # type: ignore[arg-type]


def violation_messages(monitor: Any) -> list[str]:
    return list(monitor)


def test_pods_missing_from_the_cache_count_toward_parallelism() -> None:
    about = ObjectMeta("work-1", uid=Uid("pod"), owner_references=(owner_of(JOB),))
    seen = observed_request(
        JOB_CONTROLLER, Create(Pod(ObjectMeta())), JOB, Pod(about), memory=FrozenMap({"x": 1})
    )
    assert violation_messages(job_creates_no_surplus_despite_cache_lag(FrozenMap(), seen)) == []
    hidden = FrozenMap({"default/work-2": "job"})
    (sentence,) = violation_messages(job_creates_no_surplus_despite_cache_lag(hidden, seen))
    assert (
        "parallelism=2: its cache shows 1 active pod, and it has created 1 more that the cache "
        "does not show yet"
    ) in sentence


def test_one_job_per_schedule_time_and_forbid_prevents_overlap() -> None:
    cron = CronJob(ObjectMeta("tick", uid=Uid("cron")), CronJobSpec(concurrency_policy="Forbid"))
    notes = FrozenMap({SCHEDULED_TIME_ANNOTATION: "now"})
    job = Job(ObjectMeta("tick-1", annotations=notes, owner_references=(owner_of(cron),)))
    made = (event("created", None, job, Create(job)),)
    for count, complaints in ((1, 0), (2, 1)):
        started = FrozenMap({"cron now": count})
        found = list(cronjob_creates_one_job_per_scheduled_time(PLANE, STEP, PLANE, made, started))
        assert len(found) == complaints
    named = CronJobStatus((ObjectReference(Job.kind, "default", "tick-1"),))
    for reported, count in ((cron, 0), (evolve(cron, status=named), 1)):
        seen = observed_request(CRON_JOB_CONTROLLER, Create(job), reported, job)
        assert len(violation_messages(cronjob_forbid_prevents_concurrent_jobs(None, seen))) == count


def test_a_pod_that_its_job_deletes_unaware_of_its_success_may_count_as_failed() -> None:
    owner = OwnerReference(kind="Job", name="work", uid=Uid("job"), controller=True)
    about = ObjectMeta("work-1", uid=Uid("pod"), owner_references=(owner,), deletion_timestamp=9)
    pod = Pod(about, JOB.spec.template.spec, PodStatus(phase="Succeeded"))
    by_a_user = event("updated", pod, pod, Delete("Pod", "default/work-1"))
    assert not finished_job_pods(FinishedPods(), PLANE, by_a_user, PLANE).badly
    assert finished_job_pods(
        FinishedPods(), PLANE, evolve(by_a_user, by=JOB_CONTROLLER), PLANE
    ).badly
