"""Job pod accounting: counts of active, succeeded and failed pods.

Models the first half of ``syncJob`` (pkg/controller/job/job_controller.go). A finished pod is
counted exactly once. It is recorded first by its tracking finalizer, then in
``uncountedTerminatedPods``, and finally in the status counters. An indexed Job counts indexes.
"""

from __future__ import annotations

from collections.abc import Callable

from wavetank.model.api.batch import Job, JobStatus, UncountedTerminatedPods
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod, is_active
from wavetank.model.controllers.job.failures import (
    counts,
    finished_at,
    has_failed,
    index_failures,
    matched,
)
from wavetank.model.controllers.job.indexes import Indexes, index_of, indexes_of, parse_indexes
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen

TRACKING = "batch.kubernetes.io/job-tracking"
"""Finalizer on pods that have not been counted yet."""


@frozen
class Tally:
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
        ended = ("Succeeded", "Failed")
        return sum(is_deleting(pod) and pod.status.phase not in ended for pod in self.pods)


def is_tracked(pod: Pod) -> bool:
    """Return whether the pod has the tracking finalizer."""
    return TRACKING in pod.metadata.finalizers


def uncounted_in(status: JobStatus) -> UncountedTerminatedPods:
    """Return the status's ``uncountedTerminatedPods``, or an empty value if unset."""
    return status.uncounted_terminated_pods or UncountedTerminatedPods()


def tally(job: Job, pods: tuple[Pod, ...], let_go: tuple[str, ...]) -> Tally:
    """Count a Job's pods. ``let_go``: UIDs of pods whose finalizer remains only in the cache."""
    uncounted = uncounted_in(job.status)
    tracked = tuple(p for p in pods if is_tracked(p) and p.metadata.uid not in let_go)

    def new(known: tuple[str, ...], wanted: Callable[[Pod], bool]) -> tuple[Pod, ...]:
        return tuple(
            pod
            for pod in tracked
            if pod.metadata.uid not in known
            and (not job.spec.is_indexed or index_of(job, pod) is not None)
            and wanted(pod)
        )

    successes = new(uncounted.succeeded, _has_succeeded)
    failures = new(uncounted.failed, lambda pod: has_failed(job, pod))
    counted = Tally(
        pods,
        tuple(pod for pod in pods if is_active(pod)),
        tuple(pod.metadata.uid for pod in tracked),
        job.status.succeeded + len(successes) + len(uncounted.succeeded),
        job.status.failed + sum(counts(job, p) for p in failures) + len(uncounted.failed),
        successes,
        failures,
    )
    return _with_indexes(job, counted) if job.spec.is_indexed else counted


def _has_succeeded(pod: Pod) -> bool:
    return pod.status.phase == "Succeeded"


def _with_indexes(job: Job, pod_tally: Tally) -> Tally:
    completions = len(indexes_of(job))
    recorded = parse_indexes(job.status.completed_indexes, completions)
    new = {index_of(job, p) for p in pod_tally.pods if _has_succeeded(p) and is_tracked(p)}
    succeeded = tuple(sorted({*recorded, *(index for index in new if index is not None)}))
    pod_tally = evolve(pod_tally, succeeded=len(succeeded), succeeded_indexes=succeeded)
    limit = job.spec.backoff_limit_per_index
    if limit is None:
        return pod_tally
    failed = set(parse_indexes(job.status.failed_indexes or "", completions))
    for pod in filter(is_tracked, pod_tally.pods):
        index = index_of(job, pod)
        if index is not None and has_failed(job, pod) and index_has_failed(job, pod, limit):
            failed.add(index)
    pod_tally = evolve(pod_tally, failed_indexes=tuple(sorted(failed)))
    return evolve(pod_tally, replaced=_replaced(job, pod_tally, {*succeeded, *failed}))


def index_has_failed(job: Job, pod: Pod, limit: int) -> bool:
    """Return whether this pod's failure fails its index, by a FailIndex rule or the limit."""
    rule = matched(job, pod)
    if rule is not None and rule.action == "FailIndex":
        return True
    return counts(job, pod) and index_failures(pod)[0] >= limit


def _replaced(job: Job, pod_tally: Tally, done: set[int]) -> FrozenMap[int, Pod]:
    """Return the last failed pod of each index to retry; its replacement inherits its counts."""
    excluded = {index_of(job, pod) for pod in pod_tally.active} | done
    failed = filter(is_tracked, pod_tally.pods)
    last = {index_of(job, pod): pod for pod in sorted(failed, key=_later)}
    return FrozenMap({i: pod for i, pod in last.items() if i is not None and i not in excluded})


def _later(pod: Pod) -> tuple[int, int]:
    return sum(index_failures(pod)), finished_at(pod)
