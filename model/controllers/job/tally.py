"""What a Job's pods come to: how many run, have succeeded, have failed.

Models the first half of ``syncJob`` (pkg/controller/job/job_controller.go). Rules of this file: a
pod that has ended is counted once, for good: until then it has the tracking finalizer, then it is
among the uncounted of the status, then in the status' counts. An indexed Job counts indexes.
"""

from __future__ import annotations

from collections.abc import Callable

from attrs import frozen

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

TRACKING = "batch.kubernetes.io/job-tracking"
"""The finalizer of a pod that is in no count yet."""


@frozen
class Tally:
    """A Job's pods, counted.

    ``pods``: all that there are; ``active``: those that run or wait; ``tracked``: uids of those
    that are in no count yet. ``succeeded``, ``failed``: how many have, from the beginning;
    ``new_successes``, ``new_failures``: those of them that no status tells yet. Of an indexed Job:
    ``succeeded_indexes``, also those that the status does not tell yet;
    ``failed_indexes``, None where failures count for the whole Job; ``replaced``: by
    index, the failed pod that is kept until another has taken its place.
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
        """How many of the active pods are ready."""
        return sum(pod.status.ready for pod in self.active)

    @property
    def terminating(self) -> int:
        """How many pods are on their way out and have not ended yet."""
        ended = ("Succeeded", "Failed")
        return sum(is_deleting(pod) and pod.status.phase not in ended for pod in self.pods)


def is_tracked(pod: Pod) -> bool:
    """Whether the pod has the finalizer of those that are in no count yet."""
    return TRACKING in pod.metadata.finalizers


def uncounted_in(status: JobStatus) -> UncountedTerminatedPods:
    """The pods that the status names, and has in no number yet."""
    return status.uncounted_terminated_pods or UncountedTerminatedPods()


def tally(job: Job, pods: tuple[Pod, ...], let_go: tuple[str, ...]) -> Tally:
    """Count the pods. ``let_go``: uids of those whose finalizer is gone though they have it yet."""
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


def _with_indexes(job: Job, of: Tally) -> Tally:
    completions = len(indexes_of(job))
    told = parse_indexes(job.status.completed_indexes, completions)
    new = {index_of(job, p) for p in of.pods if _has_succeeded(p) and is_tracked(p)}
    succeeded = tuple(sorted({*told, *(index for index in new if index is not None)}))
    of = evolve(of, succeeded=len(succeeded), succeeded_indexes=succeeded)
    limit = job.spec.backoff_limit_per_index
    if limit is None:
        return of
    failed = set(parse_indexes(job.status.failed_indexes or "", completions))
    for pod in filter(is_tracked, of.pods):
        index = index_of(job, pod)
        if index is not None and has_failed(job, pod) and index_has_failed(job, pod, limit):
            failed.add(index)
    of = evolve(of, failed_indexes=tuple(sorted(failed)))
    return evolve(of, replaced=_replaced(job, of, {*succeeded, *failed}))


def index_has_failed(job: Job, pod: Pod, limit: int) -> bool:
    """Whether the failure of this pod is the last that its index may have."""
    rule = matched(job, pod)
    if rule is not None and rule.action == "FailIndex":
        return True
    return counts(job, pod) and index_failures(pod)[0] >= limit


def _replaced(job: Job, of: Tally, done: set[int]) -> FrozenMap[int, Pod]:
    """The last failed pod of each index that has to be tried again: the next takes its counts."""
    over = {index_of(job, pod) for pod in of.active} | done
    failed = filter(is_tracked, of.pods)
    last = {index_of(job, pod): pod for pod in sorted(failed, key=_later)}
    return FrozenMap({i: pod for i, pod in last.items() if i is not None and i not in over})


def _later(pod: Pod) -> tuple[int, int]:
    return sum(index_failures(pod)), finished_at(pod)
