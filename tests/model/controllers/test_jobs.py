"""Jobs from their first pod to their end, in worlds where only goes wrong what is said to."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve

from wavetank.model.api.batch import (
    Job,
    JobSpec,
    JobStatus,
    OnExitCodes,
    PodFailurePolicy,
    PodFailurePolicyRule,
    SuccessPolicy,
    SuccessPolicyRule,
)
from wavetank.model.api.meta import Condition, ObjectMeta, condition
from wavetank.model.api.pod import Container, Pod, PodSpec, PodTemplate
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.apiserver.requests import Create, Delete, Response, Update, UpdateStatus
from wavetank.model.assembled.fair_round import fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.controllers.job.controller import JOB
from wavetank.model.controllers.job.indexes import format_indexes, parse_indexes
from wavetank.model.controllers.job.pod_counts import TRACKING
from wavetank.model.controllers.job.pods import new_pod
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import EXIT_CODES
from wavetank.model.semantic_types import Uid

Run = tuple[ControlPlane, Job]


def job(spec: JobSpec, exit_codes: str = "0", restart_policy: str = "Never") -> Job:
    notes = FrozenMap({EXIT_CODES: exit_codes})
    pod = PodSpec((Container("main", "work:1"),), restart_policy=restart_policy)
    template = PodTemplate(ObjectMeta(namespace="", annotations=notes), pod)
    return Job(ObjectMeta("work"), evolve(spec, template=template))


def after(rounds: int, of: Job) -> Run:
    """The world so many fair rounds later, and the Job in it."""
    plane = KUBE.start(KubeConfig((example_node("n1", "zone-a"),), objects=(of,)))
    for _ in range(rounds):
        plane = fair_round(KUBE, plane)
    return plane, plane.object("Job", "default/work")


def end_of(of: Job) -> tuple[str, str]:
    """(Complete or Failed, its reason); ("", "") while the Job goes on."""
    for type in ("Complete", "Failed"):
        found = condition(of.status.conditions, type)
        if found is not None and found.status == "True":
            return type, found.reason
    return "", ""


def test_a_job_runs_as_many_pods_at_once_as_it_may_until_all_have_succeeded() -> None:
    plane, done = after(3, job(JobSpec(parallelism=2, completions=3)))
    assert end_of(done) == ("Complete", "CompletionsReached")
    assert (done.status.succeeded, done.status.failed, done.status.active) == (3, 0, 0)
    assert [pod.metadata.finalizers for pod in plane.objects("Pod")] == [(), (), ()]


def test_each_index_of_an_indexed_job_succeeds_once() -> None:
    plane, done = after(3, job(JobSpec(3, 3, completion_mode="Indexed")))
    assert (end_of(done)[0], done.status.completed_indexes) == ("Complete", "0-2")
    names = [pod.metadata.generate_name for pod in plane.objects("Pod")]
    assert names == ["work-0-", "work-1-", "work-2-"]


def test_after_too_many_failures_it_has_failed_and_between_them_it_waits() -> None:
    plane, failed = after(8, job(JobSpec(backoff_limit=2), "1"))
    assert end_of(failed) == ("Failed", "BackoffLimitExceeded")
    began = [pod.metadata.creation_timestamp for pod in plane.objects("Pod")]
    assert failed.status.failed == len(began) == 3
    assert began[1] - began[0] >= 10
    assert began[2] - began[1] >= 20


def test_containers_that_are_started_again_in_their_pod_may_still_succeed() -> None:
    plane, done = after(5, job(JobSpec(backoff_limit=3), "1 0", "OnFailure"))
    assert (end_of(done)[0], done.status.failed) == ("Complete", 0)
    (pod,) = plane.objects("Pod")
    assert pod.status.restart_count == 1


def test_a_rule_about_exit_codes_ends_a_job_at_its_first_failure() -> None:
    rule = PodFailurePolicyRule("FailJob", OnExitCodes("In", (42,)))
    policy = PodFailurePolicy((rule,))
    _, failed = after(4, job(JobSpec(pod_failure_policy=policy), "42"))
    assert (end_of(failed), failed.status.failed) == (("Failed", "PodFailurePolicy"), 1)
    _, other = after(4, job(JobSpec(pod_failure_policy=policy), "41"))
    assert end_of(other) == ("", "")


def test_failures_per_index_leave_the_others_alone() -> None:
    spec = JobSpec(2, 2, completion_mode="Indexed", backoff_limit_per_index=1)
    _, failed = after(6, job(spec, "1"))
    assert end_of(failed) == ("Failed", "FailedIndexes")
    assert (failed.status.failed_indexes, failed.status.failed) == ("0,1", 4)


def test_a_success_policy_ends_a_job_before_all_are_done() -> None:
    policy = SuccessPolicy((SuccessPolicyRule(succeeded_count=1),))
    _, done = after(3, job(JobSpec(1, 5, completion_mode="Indexed", success_policy=policy)))
    assert end_of(done) == ("Complete", "SuccessPolicy")
    assert done.status.succeeded < 5


def test_a_suspended_job_has_no_pods() -> None:
    plane, waiting = after(2, job(JobSpec(suspend=True)))
    assert (plane.objects("Pod"), waiting.status.start_time) == ((), None)
    assert condition(waiting.status.conditions, "Suspended") is not None


def test_after_its_deadline_a_job_has_failed_and_its_pods_go() -> None:
    of = job(JobSpec(active_deadline_seconds=5))
    bad = evolve(of.spec.template.spec, containers=(Container("main", "web:bad"),), priority=0)
    bad = evolve(bad, restart_policy="OnFailure")
    spec = evolve(of.spec, backoff_limit=100, template=evolve(of.spec.template, spec=bad))
    _, failed = after(5, evolve(of, spec=spec))
    assert end_of(failed) == ("Failed", "DeadlineExceeded")


def pod_of(of: Job, name: str, phase: str) -> Pod:
    made = new_pod(of, None, None)
    status = evolve(made.status, phase=phase)
    return evolve(made, metadata=evolve(made.metadata, name=name, uid=Uid(name)), status=status)


def test_a_pod_is_named_in_the_status_before_its_finalizer_goes_and_counted_after(
    driven: Any,
) -> None:
    of = evolve(
        job(JobSpec(1, 2, selector=LabelSelector())),
        metadata=ObjectMeta("work", uid=Uid("uid-job")),
    )
    controller = driven(JOB)
    controller.sees(of, pod_of(of, "work-1", "Succeeded"))
    asked = controller.works()
    told = [each for each in asked if isinstance(each, Update | UpdateStatus)]
    first, taken_off, last = told
    assert first.obj.status.uncounted_terminated_pods.succeeded == ("work-1",)
    assert TRACKING not in taken_off.obj.metadata.finalizers
    assert (first.obj.status.succeeded, last.obj.status.succeeded) == (0, 1)
    assert last.obj.status.uncounted_terminated_pods.succeeded == ()


def test_a_pod_whose_finalizer_is_gone_is_not_counted_again_from_an_old_cache(driven: Any) -> None:
    of = evolve(
        job(JobSpec(1, 2, selector=LabelSelector())),
        metadata=ObjectMeta("work", uid=Uid("uid-job")),
    )
    controller = driven(JOB)
    controller.sees(of, pod_of(of, "work-1", "Succeeded"))
    last = controller.works()[-1]
    controller.sees(last.obj)
    again = [each for each in controller.works() if isinstance(each, UpdateStatus)]
    assert all(each.obj.status.succeeded == 1 for each in again)


def test_surplus_pods_are_deleted_and_in_no_count(driven: Any) -> None:
    of = evolve(
        job(JobSpec(1, 2, selector=LabelSelector())),
        metadata=ObjectMeta("work", uid=Uid("uid-job")),
    )
    controller = driven(JOB)
    controller.sees(of, pod_of(of, "work-1", "Running"), pod_of(of, "work-2", "Pending"))
    asked = controller.works()
    assert [each.key for each in asked if isinstance(each, Delete)] == ["default/work-2"]
    assert asked[-1].obj.status.failed == 0


def test_after_a_refusal_no_further_pods_are_asked_for(driven: Any) -> None:
    of = evolve(
        job(JobSpec(8, 8, selector=LabelSelector())),
        metadata=ObjectMeta("work", uid=Uid("uid-job")),
    )
    controller = driven(JOB)
    controller.sees(of)
    asked = controller.works(lambda request: Response(403, "Forbidden"))
    assert sum(isinstance(each, Create) for each in asked) == 1


@pytest.mark.parametrize(
    ("text", "indexes"), [("", ()), ("0", (0,)), ("0,1", (0, 1)), ("0-2,4", (0, 1, 2, 4))]
)
def test_indexes_are_written_as_runs(text: str, indexes: tuple[int, ...]) -> None:
    assert parse_indexes(text, 9) == indexes
    assert format_indexes(indexes) == text


def test_a_pod_that_a_job_has_made_after_its_end_is_let_go(driven: Any) -> None:
    of = evolve(
        job(JobSpec(1, 1, selector=LabelSelector())),
        metadata=ObjectMeta("work", uid=Uid("uid-job")),
    )
    over = evolve(of, status=JobStatus((Condition("Complete"),)))
    controller = driven(JOB)
    controller.sees(over, pod_of(of, "work-2", "Running"))
    assert [each.obj.metadata.finalizers for each in controller.works()] == [()]
