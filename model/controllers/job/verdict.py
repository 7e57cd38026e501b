"""Whether a Job is over, and why: the rules in the order in which they count.

Models the middle of ``syncJob`` and ``success_policy.go`` (pkg/controller/job). Rules of this file:
what was once decided stays so. A Job that is over first says what it will come to (FailureTarget,
SuccessCriteriaMet), and what it has come to (Failed, Complete) once none of its pods runs any more.
"""

from __future__ import annotations

from collections.abc import Sequence

from wavetank.model.api.batch import Job, JobStatus
from wavetank.model.api.meta import Condition, condition
from wavetank.model.controllers.job.failures import has_failed, matched, past_restarts
from wavetank.model.controllers.job.indexes import indexes_of, parse_indexes
from wavetank.model.controllers.job.tally import Tally
from wavetank.model.evolve import evolve

FAILURE_TARGET, FAILED = "FailureTarget", "Failed"
SUCCESS_CRITERIA_MET, COMPLETE = "SuccessCriteriaMet", "Complete"
COMES_TO = {FAILURE_TARGET: FAILED, SUCCESS_CRITERIA_MET: COMPLETE}
"""What a Job says at first when it is over, and what in the end."""

TOO_OFTEN = "BackoffLimitExceeded", "Job has reached the specified backoff limit"
TOO_LATE = "DeadlineExceeded", "Job was active longer than specified deadline"


def is_true(job: Job, type: str) -> bool:
    """Whether a condition of the Job is true."""
    found = condition(job.status.conditions, type)
    return found is not None and found.status == "True"


def is_finished(job: Job) -> bool:
    """Whether the Job has come to its end."""
    return is_true(job, COMPLETE) or is_true(job, FAILED)


def verdict(job: Job, of: Tally, now: int) -> Condition | None:
    """What the Job will come to, as a condition; None while it goes on.

    That all its completions are there is looked at later, once it is known what still runs.
    """
    for known in COMES_TO:
        if is_true(job, known):
            return condition(job.status.conditions, known)
    why = _failure(job, of, now)
    if why is not None:
        return Condition(FAILURE_TARGET, "True", now, *why)
    met = _success_policy(job, of)
    return None if met is None else Condition(SUCCESS_CRITERIA_MET, "True", now, *met)


def _failure(job: Job, of: Tally, now: int) -> tuple[str, str] | None:
    """(reason, message) of a Job that has failed."""
    spec = job.spec
    for pod in of.pods:
        rule = matched(job, pod) if has_failed(job, pod) else None
        if rule is not None and rule.action == "FailJob":
            return "PodFailurePolicy", rule.message
    if past_backoff_limit(job, of):
        return TOO_OFTEN
    if is_too_late(job, now):
        return TOO_LATE
    failed = of.failed_indexes
    if failed:
        if spec.max_failed_indexes is not None and len(failed) > spec.max_failed_indexes:
            what = "Job has exceeded the specified maximal number of failed indexes"
            return "MaxFailedIndexesExceeded", what
        if len(failed) + len(of.succeeded_indexes) >= len(indexes_of(job)):
            return "FailedIndexes", "Job has failed indexes"
    return None


def past_backoff_limit(job: Job, of: Tally) -> bool:
    """Whether more has failed than the Job stands."""
    return of.failed > job.spec.backoff_limit or past_restarts(job, of.pods)


def is_too_late(job: Job, now: int) -> bool:
    """Whether the Job has run for as long as it may."""
    return seconds_left(job, now) == 0


def seconds_left(job: Job, now: int) -> int | None:
    """How long the Job may still run, None for any time."""
    deadline, since = job.spec.active_deadline_seconds, job.status.start_time
    if deadline is None or since is None or job.spec.suspend:
        return None
    return max(0, since + deadline - now)


def _success_policy(job: Job, of: Tally) -> tuple[str, str] | None:
    policy = job.spec.success_policy
    if policy is None:
        return None
    for number, rule in enumerate(policy.rules):
        named: Sequence[int] = indexes_of(job)
        if rule.succeeded_indexes is not None:
            named = parse_indexes(rule.succeeded_indexes, len(named))
        enough = len(named) if rule.succeeded_count is None else rule.succeeded_count
        if len(set(of.succeeded_indexes).intersection(named)) >= enough:
            return "SuccessPolicy", f"Matched rules at index {number}"
    return None


def completed(job: Job, of: Tally, active: int, now: int) -> Condition | None:
    """That the Job has all its completions, and nothing of it runs any more."""
    completions = job.spec.completions
    enough = of.succeeded > 0 if completions is None else of.succeeded >= completions
    if not enough or active:
        return None
    what = "Reached expected number of succeeded pods"
    return Condition(SUCCESS_CRITERIA_MET, "True", now, "CompletionsReached", what)


def with_told(status: JobStatus, told: Condition) -> JobStatus:
    """The status with this condition told, in its place or at the end; not twice."""
    before = condition(status.conditions, told.type)
    if before is None:
        return evolve(status, conditions=(*status.conditions, told))
    if before.status == told.status:
        return status
    conditions = tuple(told if each is before else each for each in status.conditions)
    return evolve(status, conditions=conditions)


def with_end(status: JobStatus, over: Condition, now: int) -> JobStatus:
    """The status of a Job that has come to what ``over`` has said it would."""
    final = evolve(over, type=COMES_TO[over.type], last_transition_time=now)
    status = with_told(status, final)
    return evolve(status, completion_time=now) if final.type == COMPLETE else status
