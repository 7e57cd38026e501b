"""Job pod accounting: counts of active, succeeded and failed pods.

Models the first half of ``syncJob`` (pkg/controller/job/job_controller.go). A finished pod is
counted exactly once. It is recorded first by its tracking finalizer, then in
``uncountedTerminatedPods``, and finally in the status counters. An indexed Job counts indexes.
"""

from __future__ import annotations

from collections.abc import Callable

from wavetank.model.api.batch import Job, JobStatus, UncountedTerminatedPods
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod, is_active, is_terminal
from wavetank.model.controllers.job.failures import (
    index_failure_counts,
    is_failure_counted,
    is_pod_failed,
    match_pod_failure_policy,
    pod_finish_time,
)
from wavetank.model.controllers.job.indexes import (
    Indexes,
    all_completion_indexes,
    completion_index_of,
    parse_indexes,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen

JOB_TRACKING_FINALIZER = "batch.kubernetes.io/job-tracking"
"""Finalizer on pods that have not been counted yet."""


@frozen
class JobPodCounts:
    """A Job's pods and their counts.

    - ``pods``: all existing pods.
    - ``active``: the running and pending pods.
    - ``tracked``: UIDs of the pods that still have the tracking finalizer.
    - ``succeeded``, ``failed``: totals since the Job started.
    - ``new_successes``, ``new_failures``: finished pods that the status does not record yet.

    For indexed Jobs:

    - ``succeeded_indexes``: the completed indexes, including those not yet in the status.
    - ``failed_indexes``: the failed indexes, or None if failures count against the whole Job.
    - ``replaced``: by index, the failed pod that is kept until its replacement exists.
    """

    pods: tuple[Pod, ...]
    active: tuple[Pod, ...]
    tracked: tuple[str, ...]
    succeeded: int
    failed: int
    new_successes: tuple[Pod, ...] = ()
    new_failures: tuple[Pod, ...] = ()
    succeeded_indexes: Indexes = ()
    failed_indexes: Indexes | None = None
    replaced: FrozenMap[int, Pod] = FrozenMap()

    @property
    def ready(self) -> int:
        """The number of active pods that are ready."""
        return sum(pod.status.ready for pod in self.active)

    @property
    def terminating(self) -> int:
        """The number of pods that are being deleted and are not terminal yet."""
        return sum(is_deleting(pod) and not is_terminal(pod) for pod in self.pods)


def has_tracking_finalizer(pod: Pod) -> bool:
    """Return whether the pod has the tracking finalizer."""
    return JOB_TRACKING_FINALIZER in pod.metadata.finalizers


def get_uncounted_pods(status: JobStatus) -> UncountedTerminatedPods:
    """Return the status's ``uncountedTerminatedPods``, or an empty value if unset."""
    return status.uncounted_terminated_pods or UncountedTerminatedPods()


def count_job_pods(job: Job, pods: tuple[Pod, ...], let_go: tuple[str, ...]) -> JobPodCounts:
    """Count a Job's pods. ``let_go``: UIDs of pods whose finalizer remains only in the cache."""
    uncounted = get_uncounted_pods(job.status)
    tracked = tuple(p for p in pods if has_tracking_finalizer(p) and p.metadata.uid not in let_go)

    def new(known: tuple[str, ...], wanted: Callable[[Pod], bool]) -> tuple[Pod, ...]:
        return tuple(
            pod
            for pod in tracked
            if pod.metadata.uid not in known
            and (not job.spec.is_indexed or completion_index_of(job, pod) is not None)
            and wanted(pod)
        )

    successes = new(uncounted.succeeded, _has_succeeded)
    failures = new(uncounted.failed, lambda pod: is_pod_failed(job, pod))
    counted = JobPodCounts(
        pods,
        tuple(pod for pod in pods if is_active(pod)),
        tuple(pod.metadata.uid for pod in tracked),
        job.status.succeeded + len(successes) + len(uncounted.succeeded),
        job.status.failed
        + sum(is_failure_counted(job, p) for p in failures)
        + len(uncounted.failed),
        successes,
        failures,
    )
    return _with_finished_indexes(job, counted) if job.spec.is_indexed else counted


def _has_succeeded(pod: Pod) -> bool:
    return pod.status.phase == "Succeeded"


def _with_finished_indexes(job: Job, counts: JobPodCounts) -> JobPodCounts:
    completions = len(all_completion_indexes(job))
    recorded = parse_indexes(job.status.completed_indexes, completions)
    newly_succeeded = {
        completion_index_of(job, p)
        for p in counts.pods
        if _has_succeeded(p) and has_tracking_finalizer(p)
    }
    succeeded = tuple(
        sorted({*recorded, *(index for index in newly_succeeded if index is not None)})
    )
    counts = evolve(counts, succeeded=len(succeeded), succeeded_indexes=succeeded)
    limit = job.spec.backoff_limit_per_index
    if limit is None:
        return counts
    failed = set(parse_indexes(job.status.failed_indexes or "", completions))
    for pod in filter(has_tracking_finalizer, counts.pods):
        index = completion_index_of(job, pod)
        if index is not None and is_pod_failed(job, pod) and is_index_failed(job, pod, limit):
            failed.add(index)
    counts = evolve(counts, failed_indexes=tuple(sorted(failed)))
    return evolve(counts, replaced=_last_failed_pod_by_index(job, counts, {*succeeded, *failed}))


def is_index_failed(job: Job, pod: Pod, limit: int) -> bool:
    """Return whether this pod's failure fails its index, by a FailIndex rule or the limit."""
    rule = match_pod_failure_policy(job, pod)
    if rule is not None and rule.action == "FailIndex":
        return True
    return is_failure_counted(job, pod) and index_failure_counts(pod)[0] >= limit


def _last_failed_pod_by_index(
    job: Job, counts: JobPodCounts, done: set[int]
) -> FrozenMap[int, Pod]:
    """Return the last failed pod of each index to retry; its replacement inherits its counts."""
    excluded = {completion_index_of(job, pod) for pod in counts.active} | done
    tracked = filter(has_tracking_finalizer, counts.pods)
    last = {
        completion_index_of(job, pod): pod for pod in sorted(tracked, key=_failure_order_sort_key)
    }
    return FrozenMap({i: pod for i, pod in last.items() if i is not None and i not in excluded})


def _failure_order_sort_key(pod: Pod) -> tuple[int, int]:
    return sum(index_failure_counts(pod)), pod_finish_time(pod)
