"""Jobs from their first pod to their end, in clusters with only the scripted failures."""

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
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig, example_node
from wavetank.model.controllers.job.controller import JOB_CONTROLLER
from wavetank.model.controllers.job.indexes import format_indexes, parse_indexes
from wavetank.model.controllers.job.pod_counts import JOB_TRACKING_FINALIZER
from wavetank.model.controllers.job.pods import new_pod
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import EXIT_CODES_ANNOTATION
from wavetank.model.semantic_types import Uid

Run = tuple[ControlPlane, Job]


def job(spec: JobSpec, exit_codes: str = "0", restart_policy: str = "Never") -> Job:
    notes = FrozenMap({EXIT_CODES_ANNOTATION: exit_codes})
    pod = PodSpec((Container("main", "work:1"),), restart_policy=restart_policy)
    template = PodTemplate(ObjectMeta(namespace="", annotations=notes), pod)
    return Job(ObjectMeta("work"), evolve(spec, template=template))


def job_after_rounds(rounds: int, of: Job) -> Run:
    """The state so many fair rounds later, and the Job in it."""
    plane = KUBE.start(KubeConfig((example_node("n1", "zone-a"),), objects=(of,)))
    for _ in range(rounds):
        plane = run_fair_round(KUBE, plane)
    return plane, plane.object("Job", "default/work")


def terminal_condition(of: Job) -> tuple[str, str]:
    """(Complete or Failed, its reason); ("", "") while the Job goes on."""
    for type in ("Complete", "Failed"):
        found = condition(of.status.conditions, type)
        if found is not None and found.status == "True":
            return type, found.reason
    return "", ""


def test_job_runs_pods_up_to_parallelism_until_all_succeed() -> None:
    plane, done = job_after_rounds(3, job(JobSpec(parallelism=2, completions=3)))
    assert terminal_condition(done) == ("Complete", "CompletionsReached")
    assert (done.status.succeeded, done.status.failed, done.status.active) == (3, 0, 0)
    assert [pod.metadata.finalizers for pod in plane.objects("Pod")] == [(), (), ()]


def test_each_index_of_an_indexed_job_succeeds_once() -> None:
    plane, done = job_after_rounds(3, job(JobSpec(3, 3, completion_mode="Indexed")))
    assert (terminal_condition(done)[0], done.status.completed_indexes) == ("Complete", "0-2")
    names = [pod.metadata.generate_name for pod in plane.objects("Pod")]
    assert names == ["work-0-", "work-1-", "work-2-"]


def test_job_backs_off_between_failures_and_fails_at_backoff_limit() -> None:
    plane, failed = job_after_rounds(8, job(JobSpec(backoff_limit=2), "1"))
    assert terminal_condition(failed) == ("Failed", "BackoffLimitExceeded")
    began = [pod.metadata.creation_timestamp for pod in plane.objects("Pod")]
    assert failed.status.failed == len(began) == 3
    assert began[1] - began[0] >= 10
    assert began[2] - began[1] >= 20


def test_restarted_container_may_still_succeed() -> None:
    plane, done = job_after_rounds(5, job(JobSpec(backoff_limit=3), "1 0", "OnFailure"))
    assert (terminal_condition(done)[0], done.status.failed) == ("Complete", 0)
    (pod,) = plane.objects("Pod")
    assert pod.status.restart_count == 1


def test_pod_failure_policy_fails_the_job_on_a_matching_exit_code() -> None:
    rule = PodFailurePolicyRule("FailJob", OnExitCodes("In", (42,)))
    policy = PodFailurePolicy((rule,))
    _, failed = job_after_rounds(4, job(JobSpec(pod_failure_policy=policy), "42"))
    assert (terminal_condition(failed), failed.status.failed) == (("Failed", "PodFailurePolicy"), 1)
    _, other = job_after_rounds(4, job(JobSpec(pod_failure_policy=policy), "41"))
    assert terminal_condition(other) == ("", "")


def test_backoff_limit_per_index_does_not_affect_other_indexes() -> None:
    spec = JobSpec(2, 2, completion_mode="Indexed", backoff_limit_per_index=1)
    _, failed = job_after_rounds(6, job(spec, "1"))
    assert terminal_condition(failed) == ("Failed", "FailedIndexes")
    assert (failed.status.failed_indexes, failed.status.failed) == ("0,1", 4)


def test_a_success_policy_ends_a_job_before_all_are_done() -> None:
    policy = SuccessPolicy((SuccessPolicyRule(succeeded_count=1),))
    _, done = job_after_rounds(
        3, job(JobSpec(1, 5, completion_mode="Indexed", success_policy=policy))
    )
    assert terminal_condition(done) == ("Complete", "SuccessPolicy")
    assert done.status.succeeded < 5


def test_a_suspended_job_has_no_pods() -> None:
    plane, waiting = job_after_rounds(2, job(JobSpec(suspend=True)))
    assert (plane.objects("Pod"), waiting.status.start_time) == ((), None)
    assert condition(waiting.status.conditions, "Suspended") is not None


def test_job_fails_and_deletes_pods_after_active_deadline() -> None:
    of = job(JobSpec(active_deadline_seconds=5))
    bad = evolve(of.spec.template.spec, containers=(Container("main", "web:bad"),), priority=0)
    bad = evolve(bad, restart_policy="OnFailure")
    spec = evolve(of.spec, backoff_limit=100, template=evolve(of.spec.template, spec=bad))
    _, failed = job_after_rounds(5, evolve(of, spec=spec))
    assert terminal_condition(failed) == ("Failed", "DeadlineExceeded")


def pod_of(of: Job, name: str, phase: str) -> Pod:
    made = new_pod(of, None, None)
    status = evolve(made.status, phase=phase)
    return evolve(made, metadata=evolve(made.metadata, name=name, uid=Uid(name)), status=status)


def test_pod_is_listed_uncounted_until_its_finalizer_is_removed(
    driven: Any,
) -> None:
    of = evolve(
        job(JobSpec(1, 2, selector=LabelSelector())),
        metadata=ObjectMeta("work", uid=Uid("uid-job")),
    )
    controller = driven(JOB_CONTROLLER)
    controller.sees(of, pod_of(of, "work-1", "Succeeded"))
    asked = controller.works()
    reported = [each for each in asked if isinstance(each, Update | UpdateStatus)]
    first, taken_off, last = reported
    assert first.obj.status.uncounted_terminated_pods.succeeded == ("work-1",)
    assert JOB_TRACKING_FINALIZER not in taken_off.obj.metadata.finalizers
    assert (first.obj.status.succeeded, last.obj.status.succeeded) == (0, 1)
    assert last.obj.status.uncounted_terminated_pods.succeeded == ()


def test_pod_without_finalizer_is_not_recounted_from_a_stale_cache(driven: Any) -> None:
    of = evolve(
        job(JobSpec(1, 2, selector=LabelSelector())),
        metadata=ObjectMeta("work", uid=Uid("uid-job")),
    )
    controller = driven(JOB_CONTROLLER)
    controller.sees(of, pod_of(of, "work-1", "Succeeded"))
    last = controller.works()[-1]
    controller.sees(last.obj)
    again = [each for each in controller.works() if isinstance(each, UpdateStatus)]
    assert all(each.obj.status.succeeded == 1 for each in again)


def test_surplus_pods_are_deleted_and_not_counted_as_failed(driven: Any) -> None:
    of = evolve(
        job(JobSpec(1, 2, selector=LabelSelector())),
        metadata=ObjectMeta("work", uid=Uid("uid-job")),
    )
    controller = driven(JOB_CONTROLLER)
    controller.sees(of, pod_of(of, "work-1", "Running"), pod_of(of, "work-2", "Pending"))
    asked = controller.works()
    assert [each.key for each in asked if isinstance(each, Delete)] == ["default/work-2"]
    assert asked[-1].obj.status.failed == 0


def test_pod_creation_stops_after_a_rejected_create(driven: Any) -> None:
    of = evolve(
        job(JobSpec(8, 8, selector=LabelSelector())),
        metadata=ObjectMeta("work", uid=Uid("uid-job")),
    )
    controller = driven(JOB_CONTROLLER)
    controller.sees(of)
    asked = controller.works(lambda request: Response(403, "Forbidden"))
    assert sum(isinstance(each, Create) for each in asked) == 1


@pytest.mark.parametrize(
    ("text", "indexes"), [("", ()), ("0", (0,)), ("0,1", (0, 1)), ("0-2,4", (0, 1, 2, 4))]
)
def test_indexes_are_formatted_as_ranges(text: str, indexes: tuple[int, ...]) -> None:
    assert parse_indexes(text, 9) == indexes
    assert format_indexes(indexes) == text


def test_finalizer_is_removed_from_a_pod_created_after_job_finished(driven: Any) -> None:
    of = evolve(
        job(JobSpec(1, 1, selector=LabelSelector())),
        metadata=ObjectMeta("work", uid=Uid("uid-job")),
    )
    over = evolve(of, status=JobStatus((Condition("Complete"),)))
    controller = driven(JOB_CONTROLLER)
    controller.sees(over, pod_of(of, "work-2", "Running"))
    assert [each.obj.metadata.finalizers for each in controller.works()] == [()]
