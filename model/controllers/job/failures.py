"""Which pods of a Job have failed, and what follows from it.

Models ``isPodFailed``, ``matchPodFailurePolicy`` (pod_failure_policy.go) and ``backoff_utils.go``
(pkg/controller/job). Rules of this file: the first rule that fits a pod decides; without one the
failure counts. Times are seconds on the controller's clock.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.api.batch import Job, OnExitCodes, PodFailurePolicyRule
from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.meta import condition, is_deleting, key_of
from wavetank.model.api.pod import Pod

FIRST_BACK_OFF = 10
LONGEST_BACK_OFF = 600

INDEX_FAILURES = "batch.kubernetes.io/job-index-failure-count"
INDEX_IGNORED = "batch.kubernetes.io/job-index-ignored-failure-count"
"""Annotations of a pod: how often its index had failed before it was made."""


def replaces_only_failed(job: Job) -> bool:
    """Whether a pod is replaced only once nothing of it runs any more."""
    return job.spec.pod_replacement_policy == "Failed" or job.spec.pod_failure_policy is not None


def has_failed(job: Job, pod: Pod) -> bool:
    """A pod that is deleted has failed too: it may never come to say so itself."""
    if pod.status.phase == "Failed":
        return True
    if replaces_only_failed(job):
        return False
    return is_deleting(pod) and pod.status.phase != "Succeeded"


@frozen
class Matched:
    """A rule fits a failed pod: its ``action``, and ``message``, why, in words."""

    action: str
    message: str


def matched(job: Job, pod: Pod) -> Matched | None:
    """The rule of the Job's failure policy that decides about a failed pod, None for none."""
    policy = job.spec.pod_failure_policy
    for number, rule in enumerate(() if policy is None else policy.rules):
        why = _fits(rule, pod)
        if why is not None:
            return Matched(rule.action, f"{why} matching {rule.action} rule at index {number}")
    return None


def _fits(rule: PodFailurePolicyRule, pod: Pod) -> str | None:
    if rule.on_exit_codes is not None:
        status = pod.status
        for each in (*status.container_statuses, *status.init_container_statuses):
            code = _exit_code(rule.on_exit_codes, each)
            if code is not None:
                return f"Container {each.name} for pod {key_of(pod)} failed with exit code {code}"
    for pattern in rule.on_pod_conditions:
        found = condition(pod.status.conditions, pattern.type)
        if found is not None and found.status == pattern.status:
            return f"Pod {key_of(pod)} has condition {pattern.type}"
    return None


def _exit_code(wanted: OnExitCodes, status: ContainerStatus) -> int | None:
    """The exit code of a failed container that is as wanted; None for any other."""
    ended = status.state.terminated
    if ended is None or ended.exit_code == 0:
        return None
    if wanted.container_name not in (None, status.name):
        return None
    is_in = ended.exit_code in wanted.values
    return ended.exit_code if is_in == (wanted.operator == "In") else None


def counts(job: Job, pod: Pod) -> bool:
    """Whether the failure of this pod counts."""
    rule = matched(job, pod)
    return rule is None or rule.action != "Ignore"


def index_failures(pod: Pod) -> tuple[int, int]:
    """How often the pod's index had failed before it was made: (counted, ignored)."""
    said = (pod.metadata.annotations.get(key, "") for key in (INDEX_FAILURES, INDEX_IGNORED))
    counted, ignored = (int(each) if each.isdecimal() else 0 for each in said)
    return counted, ignored


def finished_at(pod: Pod) -> int:
    """When the pod has ended, as far as anything tells (``getFinishedTime``)."""
    status, about = pod.status, pod.metadata
    ends = [each.state.terminated for each in status.container_statuses]
    times = [each.finished_at for each in ends if each is not None and each.finished_at is not None]
    if times and len(times) == len(ends):
        return max(times)
    if status.ready_since is not None and not status.ready:
        return status.ready_since
    if about.deletion_timestamp is not None:
        return about.deletion_timestamp - (about.deletion_grace_period_seconds or 0)
    return about.creation_timestamp


def back_off(failures: int, last: int | None, now: int) -> int:
    """Seconds until a pod is made again after so many failures, the ``last`` of them then."""
    if last is None:
        return 0
    doublings = min(failures - 1, LONGEST_BACK_OFF.bit_length())
    return max(0, last + min(LONGEST_BACK_OFF, FIRST_BACK_OFF << doublings) - now)


def past_restarts(job: Job, pods: tuple[Pod, ...]) -> bool:
    """Whether containers that are started again within their pods have been so too often."""
    if job.spec.template.spec.restart_policy != "OnFailure":
        return False
    restarts = sum(
        each.restart_count
        for pod in pods
        if pod.status.phase in ("Running", "Pending")
        for each in (*pod.status.container_statuses, *pod.status.init_container_statuses)
    )
    return restarts >= max(job.spec.backoff_limit, 1)
