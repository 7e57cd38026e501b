"""When a Job is over, and when it goes on, by each of its policies.

Sources: Kubernetes documentation (Jobs: backoff limit, per index too, pod failure policy, success
policy, deadline, suspending), and ``kubernetes_invariants`` names in brackets. Rules of this file:
a verdict is held against the pods and the status that the controller saw; who has failed, and what
the first rule that fits says, is told anew.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator

from wavetank.invariants.invariant import eventually, history
from wavetank.invariants.kube.jobs import JOBS, TRACKING, told
from wavetank.invariants.kube.statuses import has_orphans, own_of
from wavetank.model.api.batch import Job, JobStatus, PodFailurePolicyRule, UncountedTerminatedPods
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Create, Delete, UpdateStatus
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import EXIT_CODES, HANGS

DOCS = "Kubernetes documentation: Jobs"
INDEX = "batch.kubernetes.io/job-completion-index"
FIRST_BACK_OFF = 10
"""Seconds after the first failure before a pod is made again; twice as many after each further."""


def numbers(text: str | None) -> set[int]:
    """The numbers in ``0,2-4``."""
    found: set[int] = set()
    for part in (text or "").split(",") if text else ():
        first, _, last = part.partition("-")
        found.update(range(int(first), int(last or first) + 1))
    return found


def _failures(pods: Iterable[Pod]) -> list[Pod]:
    return [pod for pod in pods if pod.status.phase == "Failed"]


def _tracked(pods: Iterable[Pod]) -> list[Pod]:
    """The others are in the status already, or were given up and count for nothing."""
    return [pod for pod in pods if TRACKING in pod.metadata.finalizers]


def _has_failed(job: Job, pod: Pod) -> bool:
    """Or is deleted, where the Job does not wait for its end."""
    waits = job.spec.pod_failure_policy or job.spec.pod_replacement_policy == "Failed"
    phase = pod.status.phase
    return phase == "Failed" or (is_deleting(pod) and phase != "Succeeded" and not waits)


def _fits(rule: PodFailurePolicyRule, pod: Pod) -> bool:
    """Whether a rule is about this failed pod."""
    wanted = rule.on_exit_codes
    if wanted is None:
        return any(
            (each.type, each.status) == (pattern.type, pattern.status)
            for pattern in rule.on_pod_conditions
            for each in pod.status.conditions
        )
    for each in (*pod.status.container_statuses, *pod.status.init_container_statuses):
        over = each.state.terminated
        if over is None or not over.exit_code or wanted.container_name not in (None, each.name):
            continue
        if (over.exit_code in wanted.values) is (wanted.operator == "In"):
            return True
    return False


def action_for(job: Job, pod: Pod) -> str:
    """What the Job's failure policy says of a failed pod: the first rule that fits, else Count."""
    policy = job.spec.pod_failure_policy
    rules = () if policy is None else policy.rules
    return next((rule.action for rule in rules if _fits(rule, pod)), "Count")


def _over(status: JobStatus) -> tuple[str, str] | None:
    """(what the Job will come to, or has, why); None while it goes on."""
    for type in ("Failed", "Complete", "FailureTarget", "SuccessCriteriaMet"):
        found = told(status, type)
        if found is not None:
            return type, found.reason
    return None


@history(
    "kube",
    source=f"{DOCS}, termination and cleanup, pod failure policy, success policy [JOB-6, JOB-7]",
    start=frozenset(),
    sees=(ReconcileBegan, Asked, Answered),
    by=(JOBS,),
)
def a_job_is_over_by_its_policies(
    refused: frozenset[str], seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, frozenset[str]]:
    """A Job tells that it is over for a reason that is so, and does not go on when it is.

    Who could not delete one of its pods, or waits to see what it has asked for, tells that at the
    next look (``syncJob``).
    """
    if isinstance(seen, ReconcileBegan):
        job = seen.view.get(Job, str(seen.key))
        expected = None if job is None else seen.memory.get(job.metadata.uid)
        if expected is not None and (expected.creations > 0 or expected.deletions):
            return refused | {seen.process}
        return refused - {seen.process} if refused else refused
    if isinstance(seen, Asked):
        yield from _wrong_ends(seen, may_go_on=seen.process in refused)
    elif isinstance(seen.request, Delete) and not seen.response.ok and seen.response.code != 404:
        return refused | {seen.process}
    return refused


def _wrong_ends(seen: Asked, *, may_go_on: bool) -> Iterator[str]:
    request = seen.request
    if not isinstance(request, UpdateStatus) or not isinstance(request.obj, Job):
        return
    job, was = request.obj, seen.view.get(Job, str(seen.key))
    if was is None or _over(was.status) is not None or is_deleting(was):
        return
    if has_orphans(seen.view, job, Pod):
        return
    pods, now, said = own_of(seen.view, job, Pod), seen.view.now, seen.sentence()
    holds, over = dict(_reasons(was, pods, now)), _over(job.status)
    if over is None:
        for reason in () if may_go_on else holds:
            yield f"{said}: it goes on, though it is over: {reason}, {holds[reason]}"
    elif over[1] in KNOWN and over[1] not in holds:
        yield f"{said}: it is {over[0]} for {over[1]}, which is not so"


KNOWN = ("PodFailurePolicy", "DeadlineExceeded", "SuccessPolicy", "MaxFailedIndexesExceeded")
"""Reasons that can be told from what the controller sees at once."""


def _reasons(job: Job, pods: list[Pod], now: int) -> Iterator[tuple[str, str]]:
    """(reason, in words) for all that ends the Job."""
    spec, status = job.spec, job.status
    for pod in _failures(pods):
        if spec.pod_failure_policy is not None and action_for(job, pod) == "FailJob":
            yield "PodFailurePolicy", f"pod {key_of(pod)} has failed for good"
    since, most = status.start_time, spec.active_deadline_seconds
    if most is not None and since is not None and not spec.suspend and now - since >= most:
        yield "DeadlineExceeded", f"it runs for {now - since} s, {most} are the most"
    if spec.template.spec.restart_policy == "OnFailure":
        live = (pod.status for pod in pods if pod.status.phase in ("Pending", "Running"))
        both = (c for each in live for c in each.init_container_statuses + each.container_statuses)
        restarts = sum(each.restart_count for each in both)
        if restarts and restarts >= spec.backoff_limit:
            yield "BackoffLimitExceeded", f"its containers were started again {restarts} times"
    if not spec.is_indexed:
        return
    done = numbers(status.completed_indexes)
    done |= {_number(pod) for pod in _tracked(pods) if pod.status.phase == "Succeeded"}
    lost = numbers(status.failed_indexes) | _lost(job, pods)
    if spec.max_failed_indexes is not None and len(lost) > spec.max_failed_indexes:
        yield "MaxFailedIndexesExceeded", f"{len(lost)} numbers have failed"
    for rule in () if spec.success_policy is None else spec.success_policy.rules:
        named = numbers(rule.succeeded_indexes) if rule.succeeded_indexes else set(done)
        enough = len(named) if rule.succeeded_count is None else rule.succeeded_count
        if len(done & named) >= enough:
            yield "SuccessPolicy", f"{sorted(done & named)} have succeeded"


def _number(pod: Pod) -> int:
    said = pod.metadata.annotations.get(INDEX, "")
    return int(said) if said.isdecimal() else -1


def _lost(job: Job, pods: list[Pod]) -> set[int]:
    """The numbers that have failed as often as they may, or for good."""
    most = job.spec.backoff_limit_per_index
    if most is None:
        return set()
    lost = set()
    for pod in (each for each in _tracked(pods) if _has_failed(job, each)):
        action = action_for(job, pod)
        before = pod.metadata.annotations.get("batch.kubernetes.io/job-index-failure-count", "0")
        if action == "FailIndex" or (action != "Ignore" and int(before) >= most):
            lost.add(_number(pod))
    return lost


Failures = FrozenMap[str, frozenset[str]]
"""By uid of a Job: the uids of the failed pods from which its back-off counts."""


def _with_news(known: Failures, seen: ReconcileBegan) -> Failures:
    """The ends that a sync is the first to see replace those before, however old they are
    (``newBackoffRecord``). What was counted before a restart is forgotten."""
    known = known if seen.memory else Failures()
    job = seen.view.get(Job, str(seen.key))
    if job is None:
        return known
    noted = job.status.uncounted_terminated_pods or UncountedTerminatedPods()
    let_go = getattr(seen.memory.get(job.metadata.uid), "let_go", ())
    pods = [p for p in _tracked(own_of(seen.view, job, Pod)) if p.metadata.uid not in let_go]
    well = [
        _ended_at(pod)
        for pod in pods
        if pod.status.phase == "Succeeded" and pod.metadata.uid not in noted.succeeded
    ]
    badly = [p for p in pods if _has_failed(job, p) and p.metadata.uid not in noted.failed]
    if not well and not badly:
        return known
    since = (p.metadata.uid for p in _failures(badly) if _ended_at(p) > max(well, default=-1))
    return known.set(job.metadata.uid, frozenset(since))


@history(
    "kube",
    source=f"{DOCS}, pod backoff failure policy, backoff limit per index [JOB-6, HOT-1]",
    start=Failures(),
    sees=(ReconcileBegan, Asked, Answered),
    by=(JOBS,),
)
def a_failed_pod_is_made_again_later(
    known: Failures, seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, Failures]:
    """After a failure a Job waits before it makes a pod, and never tries again what is lost."""
    if isinstance(seen, ReconcileBegan):
        return _with_news(known, seen)
    if isinstance(seen, Answered):  # it notes failures only once it knows that it has told them
        is_about_a_pod = isinstance(seen.request, Create | Delete)
        return known if seen.response.ok or is_about_a_pod else Failures()
    yield from _too_soon(known, seen)
    return known


def _too_soon(known: Failures, seen: Asked) -> Iterator[str]:
    request = seen.request
    if not isinstance(request, Create) or not isinstance(request.obj, Pod):
        return
    job = seen.view.get(Job, str(seen.key))
    if job is None:
        return
    pods, now, said = own_of(seen.view, job, Pod), seen.view.now, seen.sentence()
    number = _number(request.obj)
    if number in numbers(job.status.failed_indexes) | _lost(job, pods):
        yield f"{said}: number {number} has failed for good"
    if job.spec.backoff_limit_per_index is None:
        failed = [pod for pod in pods if pod.metadata.uid in known.get(job.metadata.uid, ())]
    else:
        failed = [pod for pod in _failures(_tracked(pods)) if _number(pod) == number]
    last = max((_ended_at(pod) for pod in failed), default=None)
    if last is not None and 0 <= now - last < FIRST_BACK_OFF:
        yield f"{said} {now - last} s after a failure, not {FIRST_BACK_OFF}"


def _ended_at(pod: Pod) -> int:
    """When its last container has ended, 0 where none says so."""
    ends = (each.state.terminated for each in pod.status.container_statuses)
    times: list[int] = [each.finished_at or 0 for each in ends if each is not None]
    return max(times, default=0)


def _rounds(plane: ControlPlane) -> int:
    """As many as the back-off between the failures takes that the Jobs stand."""
    most = [
        min(job.spec.backoff_limit_per_index or job.spec.backoff_limit, 6)
        for job in plane.objects(Job.kind)
    ]
    rounds: int = 150 + 2 ** (1 + max(most, default=0))
    return rounds


@eventually("kube", source=f"{DOCS}, backoff limit, deadline [JOB-6, JOB-LIVE]", within=_rounds)
def a_job_that_cannot_end_well_fails(plane: ControlPlane) -> Iterator[str]:
    """A Job whose pods always fail has failed in the end, and so has one beyond its deadline."""
    if JOBS not in plane.processes:
        return
    pods = plane.objects(Pod.kind)
    for job in plane.objects(Job.kind):
        spec, status = job.spec, job.status
        if spec.suspend or is_deleting(job) or spec.parallelism == 0 or _is_over(status):
            continue
        own = [pod for pod in pods if _is_of(pod, job)]
        code = spec.template.annotations.get(EXIT_CODES, "")
        never = spec.template.spec.restart_policy == "Never"
        is_tried = all(pod.spec.node_name for pod in own)
        if code.isdecimal() and int(code) and never and is_tried and spec.backoff_limit <= 6:
            yield f"Job {key_of(job)} is not over, though its pods end with {code}"
        if code == HANGS and spec.active_deadline_seconds is not None:
            most = spec.active_deadline_seconds
            yield f"Job {key_of(job)} is not over, though it may run for {most} s"


def _is_over(status: JobStatus) -> bool:
    return told(status, "Complete") is not None or told(status, "Failed") is not None


def _is_of(pod: Pod, job: Job) -> bool:
    owner = controller_of(pod)
    return owner is not None and owner.uid == job.metadata.uid
