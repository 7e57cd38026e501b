"""Job policies: backoff limits, pod failure policy, success policy and deadline.

Source: Kubernetes documentation (Jobs). Each policy is evaluated independently over the pods and
the status in the controller's cache.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator

from wavetank.invariants.invariant import eventually, history
from wavetank.invariants.kube.oracle.jobs import JOB_DOCS, parse_indexes, true_condition
from wavetank.invariants.kube.oracle.names import (
    COMPLETION_INDEX_ANNOTATION,
    JOB_CONTROLLER,
    JOB_TRACKING_FINALIZER,
)
from wavetank.invariants.kube.oracle.ownership import (
    has_orphans,
    is_controlled_by,
    selected_dependents,
)
from wavetank.invariants.plurals import format_count
from wavetank.model.api.batch import Job, JobStatus, PodFailurePolicyRule, UncountedTerminatedPods
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Create, Delete, UpdateStatus
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import EXIT_CODES, HANGS

INITIAL_BACKOFF = 10
"""Seconds before a pod is recreated after the first failure. Each further failure doubles it."""


def _failed_pods(pods: Iterable[Pod]) -> list[Pod]:
    return [pod for pod in pods if pod.status.phase == "Failed"]


def _tracked_pods(pods: Iterable[Pod]) -> list[Pod]:
    """Return the pods with the tracking finalizer. The others are already counted or ignored."""
    return [pod for pod in pods if JOB_TRACKING_FINALIZER in pod.metadata.finalizers]


def _has_failed(job: Job, pod: Pod) -> bool:
    """Return whether the pod has failed, or is terminating and the Job does not wait for it."""
    waits = job.spec.pod_failure_policy or job.spec.pod_replacement_policy == "Failed"
    phase = pod.status.phase
    return phase == "Failed" or (is_deleting(pod) and phase != "Succeeded" and not waits)


def _rule_matches(rule: PodFailurePolicyRule, pod: Pod) -> bool:
    """Return whether a pod failure policy rule matches this failed pod."""
    exit_codes = rule.on_exit_codes
    if exit_codes is None:
        return any(
            (each.type, each.status) == (pattern.type, pattern.status)
            for pattern in rule.on_pod_conditions
            for each in pod.status.conditions
        )
    for each in (*pod.status.container_statuses, *pod.status.init_container_statuses):
        terminated = each.state.terminated
        if (
            terminated is None
            or not terminated.exit_code
            or exit_codes.container_name not in (None, each.name)
        ):
            continue
        if (terminated.exit_code in exit_codes.values) is (exit_codes.operator == "In"):
            return True
    return False


def failure_action(job: Job, pod: Pod) -> str:
    """Return the action of the first matching pod failure policy rule, or Count."""
    policy = job.spec.pod_failure_policy
    rules = () if policy is None else policy.rules
    return next((rule.action for rule in rules if _rule_matches(rule, pod)), "Count")


def _terminal_condition(status: JobStatus) -> tuple[str, str] | None:
    """Return (type, reason) of the Job's terminal or target condition, or None while it runs."""
    for type in ("Failed", "Complete", "FailureTarget", "SuccessCriteriaMet"):
        found = true_condition(status, type)
        if found is not None:
            return type, found.reason
    return None


@history(
    "kube",
    source=f"{JOB_DOCS}, termination and cleanup, pod failure policy, success policy",
    start=frozenset(),
    sees=(ReconcileBegan, Asked, Answered),
    by=(JOB_CONTROLLER,),
)
def a_job_is_over_by_its_policies(
    refused: frozenset[str], seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, frozenset[str]]:
    """A Job ends when one of its policies requires it, and reports a reason that applies.

    The controller may defer this to the next sync if it could not delete a pod or has unfulfilled
    expectations (``syncJob``).
    """
    if isinstance(seen, ReconcileBegan):
        job = seen.view.get(Job, str(seen.key))
        expected = None if job is None else seen.memory.get(job.metadata.uid)
        if expected is not None and (expected.creations > 0 or expected.deletions):
            return refused | {seen.process}
        return refused - {seen.process} if refused else refused
    if isinstance(seen, Asked):
        yield from _check_termination(seen, may_go_on=seen.process in refused)
    elif isinstance(seen.request, Delete) and not seen.response.ok and seen.response.code != 404:
        return refused | {seen.process}
    return refused


def _check_termination(seen: Asked, *, may_go_on: bool) -> Iterator[str]:
    request = seen.request
    if not isinstance(request, UpdateStatus) or not isinstance(request.obj, Job):
        return
    job, cached = request.obj, seen.view.get(Job, str(seen.key))
    if cached is None or _terminal_condition(cached.status) is not None or is_deleting(cached):
        return
    if has_orphans(seen.view, job, Pod):
        return
    pods, now, prefix = selected_dependents(seen.view, job, Pod), seen.view.now, seen.sentence()
    reasons, condition = (
        dict(_termination_reasons(cached, pods, now)),
        _terminal_condition(job.status),
    )
    if condition is None:
        for reason in () if may_go_on else reasons:
            yield (
                f"{prefix}: the Job keeps running, but should end with reason {reason}, because "
                f"{reasons[reason]}"
            )
    elif condition[1] in CHECKED_REASONS and condition[1] not in reasons:
        yield (
            f"{prefix} with condition {condition[0]} and reason {condition[1]}, but that reason "
            "does not apply"
        )


CHECKED_REASONS = (
    "PodFailurePolicy",
    "DeadlineExceeded",
    "SuccessPolicy",
    "MaxFailedIndexesExceeded",
)
"""The reasons that can be verified from a single snapshot of the controller's cache."""


def _termination_reasons(job: Job, pods: list[Pod], now: int) -> Iterator[tuple[str, str]]:
    """Yield (reason, explanation) for each policy that ends the Job."""
    spec, status = job.spec, job.status
    for pod in _failed_pods(pods):
        if spec.pod_failure_policy is not None and failure_action(job, pod) == "FailJob":
            yield "PodFailurePolicy", f"failed pod {key_of(pod)} matches a FailJob rule"
    since, deadline = status.start_time, spec.active_deadline_seconds
    if deadline is not None and since is not None and not spec.suspend and now - since >= deadline:
        yield (
            "DeadlineExceeded",
            f"it has run for {now - since} s and activeDeadlineSeconds={deadline}",
        )
    if spec.template.spec.restart_policy == "OnFailure":
        live = (pod.status for pod in pods if pod.status.phase in ("Pending", "Running"))
        statuses = (
            c for each in live for c in each.init_container_statuses + each.container_statuses
        )
        restarts = sum(each.restart_count for each in statuses)
        if restarts and restarts >= spec.backoff_limit:
            yield (
                "BackoffLimitExceeded",
                (
                    f"its containers have {format_count(restarts, 'restart')} and "
                    f"backoffLimit={spec.backoff_limit}"
                ),
            )
    if not spec.is_indexed:
        return
    done = parse_indexes(status.completed_indexes)
    done |= {
        _completion_index(pod) for pod in _tracked_pods(pods) if pod.status.phase == "Succeeded"
    }
    lost = parse_indexes(status.failed_indexes) | _failed_indexes(job, pods)
    if spec.max_failed_indexes is not None and len(lost) > spec.max_failed_indexes:
        yield (
            "MaxFailedIndexesExceeded",
            (
                f"it has {format_count(len(lost), 'failed index', 'failed indexes')} and "
                f"maxFailedIndexes={spec.max_failed_indexes}"
            ),
        )
    for rule in () if spec.success_policy is None else spec.success_policy.rules:
        indexes = parse_indexes(rule.succeeded_indexes) if rule.succeeded_indexes else set(done)
        enough = len(indexes) if rule.succeeded_count is None else rule.succeeded_count
        if len(done & indexes) >= enough:
            yield "SuccessPolicy", f"indexes {sorted(done & indexes)} have succeeded"


def _completion_index(pod: Pod) -> int:
    annotation = pod.metadata.annotations.get(COMPLETION_INDEX_ANNOTATION, "")
    return int(annotation) if annotation.isdecimal() else -1


def _failed_indexes(job: Job, pods: list[Pod]) -> set[int]:
    """Return the indexes that have reached backoffLimitPerIndex or matched a FailIndex rule."""
    limit = job.spec.backoff_limit_per_index
    if limit is None:
        return set()
    lost = set()
    for pod in (each for each in _tracked_pods(pods) if _has_failed(job, each)):
        action = failure_action(job, pod)
        before = pod.metadata.annotations.get("batch.kubernetes.io/job-index-failure-count", "0")
        if action == "FailIndex" or (action != "Ignore" and int(before) >= limit):
            lost.add(_completion_index(pod))
    return lost


BackoffPods = FrozenMap[str, frozenset[str]]
"""The UIDs of the failed pods from which a Job's backoff is measured, by Job UID."""


def _update_backoff_pods(known: BackoffPods, seen: ReconcileBegan) -> BackoffPods:
    """Replace the recorded failures with those that this sync sees first, however old they are.

    This follows ``newBackoffRecord``. A restart clears the record.
    """
    known = known if seen.memory else BackoffPods()
    job = seen.view.get(Job, str(seen.key))
    if job is None:
        return known
    uncounted = job.status.uncounted_terminated_pods or UncountedTerminatedPods()
    finalized = getattr(seen.memory.get(job.metadata.uid), "let_go", ())
    pods = [
        p
        for p in _tracked_pods(selected_dependents(seen.view, job, Pod))
        if p.metadata.uid not in finalized
    ]
    success_times = [
        _finish_time(pod)
        for pod in pods
        if pod.status.phase == "Succeeded" and pod.metadata.uid not in uncounted.succeeded
    ]
    failed = [p for p in pods if _has_failed(job, p) and p.metadata.uid not in uncounted.failed]
    if not success_times and not failed:
        return known
    since = (
        p.metadata.uid
        for p in _failed_pods(failed)
        if _finish_time(p) > max(success_times, default=-1)
    )
    return known.set(job.metadata.uid, frozenset(since))


@history(
    "kube",
    source=f"{JOB_DOCS}, pod backoff failure policy, backoff limit per index",
    start=BackoffPods(),
    sees=(ReconcileBegan, Asked, Answered),
    by=(JOB_CONTROLLER,),
)
def a_failed_pod_is_made_again_later(
    known: BackoffPods, seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, BackoffPods]:
    """A Job backs off before it replaces a failed pod, and never retries a failed index."""
    if isinstance(seen, ReconcileBegan):
        return _update_backoff_pods(known, seen)
    # failures are recorded only after the status update has succeeded
    if isinstance(seen, Answered):
        is_about_a_pod = isinstance(seen.request, Create | Delete)
        return known if seen.response.ok or is_about_a_pod else BackoffPods()
    yield from _check_backoff(known, seen)
    return known


def _check_backoff(known: BackoffPods, seen: Asked) -> Iterator[str]:
    request = seen.request
    if not isinstance(request, Create) or not isinstance(request.obj, Pod):
        return
    job = seen.view.get(Job, str(seen.key))
    if job is None:
        return
    pods, now, prefix = selected_dependents(seen.view, job, Pod), seen.view.now, seen.sentence()
    index = _completion_index(request.obj)
    if index in parse_indexes(job.status.failed_indexes) | _failed_indexes(job, pods):
        yield f"{prefix} for index {index}, which has permanently failed and must not be retried"
    if job.spec.backoff_limit_per_index is None:
        failed = [pod for pod in pods if pod.metadata.uid in known.get(job.metadata.uid, ())]
    else:
        failed = [
            pod for pod in _failed_pods(_tracked_pods(pods)) if _completion_index(pod) == index
        ]
    last = max((_finish_time(pod) for pod in failed), default=None)
    if last is not None and 0 <= now - last < INITIAL_BACKOFF:
        yield (
            f"{prefix} only {now - last} s after a pod failed; the backoff is at least "
            f"{INITIAL_BACKOFF} s"
        )


def _finish_time(pod: Pod) -> int:
    """Return when the pod's last container finished, or 0 if none reports a time."""
    ends = (each.state.terminated for each in pod.status.container_statuses)
    times: list[int] = [each.finished_at or 0 for each in ends if each is not None]
    return max(times, default=0)


def _rounds_to_fail(plane: ControlPlane) -> int:
    """Return the rounds needed for the backoff between all the failures that the Jobs allow."""
    limits = [
        min(job.spec.backoff_limit_per_index or job.spec.backoff_limit, 6)
        for job in plane.objects(Job.kind)
    ]
    rounds: int = 150 + 2 ** (1 + max(limits, default=0))
    return rounds


@eventually("kube", source=f"{JOB_DOCS}, backoff limit, deadline", within=_rounds_to_fail)
def a_job_that_cannot_end_well_fails(plane: ControlPlane) -> Iterator[str]:
    """A Job eventually fails if its pods always fail or it exceeds activeDeadlineSeconds."""
    if JOB_CONTROLLER not in plane.processes:
        return
    pods = plane.objects(Pod.kind)
    for job in plane.objects(Job.kind):
        spec, status = job.spec, job.status
        if spec.suspend or is_deleting(job) or spec.parallelism == 0 or _is_finished(status):
            continue
        owned = [pod for pod in pods if is_controlled_by(pod, job)]
        code = spec.template.annotations.get(EXIT_CODES, "")
        never_restarts = spec.template.spec.restart_policy == "Never"
        all_scheduled = all(pod.spec.node_name for pod in owned)
        if (
            code.isdecimal()
            and int(code)
            and never_restarts
            and all_scheduled
            and spec.backoff_limit <= 6
        ):
            yield (
                f"Job {key_of(job)} has not failed, although its pods always exit with code "
                f"{code} (backoffLimit={spec.backoff_limit})"
            )
        if code == HANGS and spec.active_deadline_seconds is not None:
            deadline = spec.active_deadline_seconds
            yield (
                f"Job {key_of(job)} has not failed, although its pods hang and "
                f"activeDeadlineSeconds={deadline}"
            )


def _is_finished(status: JobStatus) -> bool:
    return (
        true_condition(status, "Complete") is not None
        or true_condition(status, "Failed") is not None
    )
