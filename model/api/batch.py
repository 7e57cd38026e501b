"""Jobs and CronJobs: pods that run to their end, once or by the clock.

Models batch/v1 ``types.go``. Rules of this file: as in ``pod``; times of a status are seconds on
the controller's clock.
"""

from __future__ import annotations

from typing import ClassVar

from attrs import frozen

from wavetank.model.api.meta import Condition, ObjectMeta
from wavetank.model.api.pod import PodTemplate
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.service import ObjectReference
from wavetank.model.api.wire import NOTHING, Rest, wire
from wavetank.model.sorts import Moment, Seconds, Since, Uid


@frozen
class OnExitCodes:
    """How a container has ended: its exit code is among ``values`` (``operator`` In) or is not.

    ``container_name``: which container, None for any.
    """

    operator: str = wire("In", absent="")
    values: tuple[int, ...] = ()
    container_name: str | None = None
    rest: Rest = NOTHING


@frozen
class OnPodCondition:
    """A condition that a failed pod has: its ``type``, and its ``status``."""

    type: str = ""
    status: str = "True"
    rest: Rest = NOTHING


@frozen
class PodFailurePolicyRule:
    """``action`` for failed pods: FailJob, FailIndex, Ignore or Count.

    ``on_exit_codes``, ``on_pod_conditions``: for which pods, by one of the two.
    """

    action: str = ""
    on_exit_codes: OnExitCodes | None = None
    on_pod_conditions: tuple[OnPodCondition, ...] = ()
    rest: Rest = NOTHING


@frozen
class PodFailurePolicy:
    """``rules`` for failed pods, of which the first that fits counts."""

    rules: tuple[PodFailurePolicyRule, ...] = ()
    rest: Rest = NOTHING


@frozen
class SuccessPolicyRule:
    """An indexed Job has succeeded once ``succeeded_count`` of ``succeeded_indexes`` have.

    ``succeeded_indexes``: as ``0,2-4``, None for all; ``succeeded_count``: None for all of them.
    """

    succeeded_indexes: str | None = None
    succeeded_count: int | None = None
    rest: Rest = NOTHING


@frozen
class SuccessPolicy:
    """``rules`` of which one suffices."""

    rules: tuple[SuccessPolicyRule, ...] = ()
    rest: Rest = NOTHING


@frozen
class JobSpec:
    """Pods of ``template`` until ``completions`` of them have succeeded.

    ``parallelism``: how many at once. ``completions``: None for one that succeeds on behalf of
    all. ``backoff_limit``: failures after which the Job has failed. ``selector``: finds the pods;
    None until the API server has made one. ``active_deadline_seconds``: for how long it may run,
    None for ever. ``ttl_seconds_after_finished``: when it is deleted once it has ended, None for
    never. ``completion_mode``: NonIndexed, or Indexed: each pod has a number of its own.
    ``backoff_limit_per_index``: failures after which an index has failed, None where they count for
    the whole Job; ``max_failed_indexes``: so many of them it stands, None for any number.
    ``suspend``: it has no pods for now. ``pod_failure_policy``, ``success_policy``: what else ends
    it. ``pod_replacement_policy``: a pod is replaced once it has Failed, or as soon as it is
    TerminatingOrFailed.
    """

    parallelism: int | None = None
    completions: int | None = None
    backoff_limit: int = 6
    selector: LabelSelector | None = None
    template: PodTemplate = PodTemplate()
    active_deadline_seconds: Seconds | None = None
    ttl_seconds_after_finished: Seconds | None = None
    completion_mode: str = "NonIndexed"
    backoff_limit_per_index: int | None = None
    max_failed_indexes: int | None = None
    suspend: bool = wire(False, written=True)
    pod_failure_policy: PodFailurePolicy | None = None
    success_policy: SuccessPolicy | None = None
    pod_replacement_policy: str = "TerminatingOrFailed"
    rest: Rest = NOTHING

    @property
    def is_indexed(self) -> bool:
        """Whether each of its pods has a number of its own."""
        return self.completion_mode == "Indexed"


@frozen
class UncountedTerminatedPods:
    """Uids of pods that have ended and are in no count yet: ``succeeded``, ``failed``."""

    succeeded: tuple[Uid, ...] = ()
    failed: tuple[Uid, ...] = ()
    rest: Rest = NOTHING


@frozen
class JobStatus:
    """What the Job controller has counted.

    ``conditions``: Complete or Failed at its end, Suspended, FailureTarget and SuccessCriteriaMet
    on the way. ``start_time``: since when it runs, ``completion_time``: when it was complete.
    ``active``: pods that run or wait; ``ready``: so many of them are; ``terminating``: pods on
    their way out, both None before they were first counted. ``succeeded``, ``failed``: pods that
    have ended so. ``completed_indexes``, ``failed_indexes``: as ``0,2-4``.
    ``uncounted_terminated_pods``: those that are about to be counted.
    """

    conditions: tuple[Condition, ...] = ()
    start_time: Since | None = wire(None, format="time")
    completion_time: Since | None = wire(None, format="time")
    active: int = 0
    ready: int | None = None
    terminating: int | None = None
    succeeded: int = 0
    failed: int = 0
    completed_indexes: str = ""
    failed_indexes: str | None = None
    uncounted_terminated_pods: UncountedTerminatedPods | None = None
    rest: Rest = NOTHING


@frozen
class Job:
    """A Job: ``metadata``, ``spec`` and ``status``."""

    kind: ClassVar[str] = "Job"

    metadata: ObjectMeta
    spec: JobSpec = JobSpec()
    status: JobStatus = JobStatus()
    rest: Rest = NOTHING


@frozen
class JobTemplate:
    """What a CronJob's Jobs are made from: their ``metadata`` and their ``spec``."""

    metadata: ObjectMeta = ObjectMeta(namespace="")
    spec: JobSpec = JobSpec()
    rest: Rest = NOTHING


@frozen
class CronJobSpec:
    """A Job of ``job_template`` whenever the clock is at ``schedule`` (cron's five fields).

    ``time_zone``: whose clock, None for the controller's. ``starting_deadline_seconds``: how late a
    Job may start, None for any time. ``concurrency_policy``: Allow, Forbid or Replace, where the
    one before still runs. ``suspend``: none starts for now. ``successful_jobs_history_limit``,
    ``failed_jobs_history_limit``: how many that have ended are kept.
    """

    schedule: str = ""
    job_template: JobTemplate = JobTemplate()
    time_zone: str | None = None
    starting_deadline_seconds: Seconds | None = None
    concurrency_policy: str = "Allow"
    suspend: bool = wire(False, written=True)
    successful_jobs_history_limit: int = 3
    failed_jobs_history_limit: int = 1
    rest: Rest = NOTHING


@frozen
class CronJobStatus:
    """What the CronJob controller knows of its Jobs.

    ``active``: those that run. ``last_schedule_time``: the time of the schedule at which one was
    started last; ``last_successful_time``: when one has succeeded last; None for never.
    """

    active: tuple[ObjectReference, ...] = ()
    last_schedule_time: Moment | None = wire(None, format="time")
    last_successful_time: Moment | None = wire(None, format="time")
    rest: Rest = NOTHING


@frozen
class CronJob:
    """A CronJob: ``metadata``, ``spec`` and ``status``."""

    kind: ClassVar[str] = "CronJob"

    metadata: ObjectMeta
    spec: CronJobSpec = CronJobSpec()
    status: CronJobStatus = CronJobStatus()
    rest: Rest = NOTHING
