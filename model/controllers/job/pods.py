"""A Job's pods: how they are made, let go and deleted, and how many there should be.

Models ``manageJob`` and what it calls (pkg/controller/job/job_controller.go). Rules of this file: a
sync either deletes pods or makes some. Pods are made in batches that double, and the first batch in
which one is refused is the last.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from wavetank.model.api.batch import Job
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, is_deleting, key_of
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.apiserver.requests import Create, Delete, Get, Response, Update
from wavetank.model.client.asks import Ask
from wavetank.model.client.view import View
from wavetank.model.controllers.deletion_ranking import Candidate, rank_for_deletion
from wavetank.model.controllers.expectations import Expectations
from wavetank.model.controllers.job.failures import (
    INDEX_FAILURES,
    INDEX_IGNORED,
    counts,
    index_failures,
    replaces_only_failed,
)
from wavetank.model.controllers.job.indexes import INDEX, index_of
from wavetank.model.controllers.job.memory import known_of, remember
from wavetank.model.controllers.job.tally import TRACKING, Tally, is_tracked
from wavetank.model.evolve import evolve
from wavetank.model.program import Program

MOST_AT_ONCE = 500
"""Pods that are made or deleted in one sync at most."""

PATCHED_AGAIN = 5
"""How often a finalizer is taken off again when somebody else has written the pod meanwhile."""


def wanted_active(job: Job, of: Tally) -> int:
    """How many pods should run now."""
    parallelism = 1 if job.spec.parallelism is None else job.spec.parallelism
    if job.spec.suspend:
        return 0
    if job.spec.completions is None:
        return len(of.active) if of.succeeded else parallelism
    return max(0, min(job.spec.completions - of.succeeded, parallelism))


def surplus(job: Job, of: Tally, now: int | None) -> list[Pod]:
    """The pods to delete: those of an index that another has, then the first of the ranking."""
    double: list[Pod] = []
    left = list(of.active)
    if job.spec.is_indexed:
        taken: set[int] = set()
        for pod in ranked(of.active, now)[::-1]:
            index = index_of(pod, job.spec.completions or 0)
            if index is None or index in taken:
                double.append(pod)
            else:
                taken.add(index)
        left = [pod for pod in left if pod not in double]
    more = len(of.active) - wanted_active(job, of) - len(double)
    return (double + ranked(left, now)[: max(0, more)])[:MOST_AT_ONCE]


def ranked(pods: Sequence[Pod], now: int | None) -> list[Pod]:
    """The pods, first to be deleted first (``ActivePods``)."""
    by_name = {pod.metadata.name: pod for pod in pods}
    candidates = [
        Candidate(
            name=pod.metadata.name,
            node_name=pod.spec.node_name,
            phase=pod.status.phase,
            ready_since=(pod.status.ready_since or 0) if pod.status.ready else None,
            restarts=pod.status.restart_count,
            created=pod.metadata.creation_timestamp,
            uid=pod.metadata.uid,
        )
        for pod in pods
    ]
    return [by_name[each.name] for each in rank_for_deletion(candidates, now)]


def missing(job: Job, of: Tally) -> int:
    """How many pods are to be made."""
    terminating = of.terminating if replaces_only_failed(job) else 0
    return min(wanted_active(job, of) - terminating - len(of.active), MOST_AT_ONCE)


def pending_indexes(job: Job, of: Tally, count: int) -> list[int]:
    """The first indexes for which there is no pod and that are not done."""
    completions = job.spec.completions or 0
    busy = {index_of(pod, completions) for pod in of.active}
    if replaces_only_failed(job):
        busy |= {
            index_of(pod, completions)
            for pod in of.pods
            if is_deleting(pod) and not is_terminal(pod)
        }
    busy |= {*of.succeeded_indexes, *(of.failed_indexes or ())}
    return [index for index in range(completions) if index not in busy][:count]


def new_pod(job: Job, index: int | None, before: Pod | None) -> Pod:
    """A pod of the Job, tracked. ``before``: the failed pod of this index that it replaces."""
    template = job.spec.template
    metadata, name = template.metadata, f"{job.metadata.name}-"
    annotations, labels = metadata.annotations, metadata.labels
    if index is not None:
        name = f"{name}{index}-"
        annotations = annotations.set(INDEX, str(index))
        labels = labels.set(INDEX, str(index))
        if job.spec.backoff_limit_per_index is not None:
            counted, ignored = (0, 0) if before is None else index_failures(before)
            if before is not None:
                counted, ignored = (
                    counted + counts(job, before),
                    ignored + (not counts(job, before)),
                )
            annotations = annotations.set(INDEX_FAILURES, str(counted))
            if ignored:
                annotations = annotations.set(INDEX_IGNORED, str(ignored))
    about = ObjectMeta(
        namespace=job.metadata.namespace,
        generate_name=name,
        labels=labels,
        annotations=annotations,
        owner_references=(owner_of(job),),
        finalizers=(TRACKING,),
    )
    return Pod(about, template.spec)


def create_pods(job: Job, pods: Sequence[Pod], now: int) -> Program[Ask, Any, Response | None]:
    """Make these pods. Gives the answer that has ended it, None when all are made."""
    uid = job.metadata.uid
    yield from remember(uid, expected=Expectations(len(pods), (), now))
    begun, batch = 0, 1
    while begun < len(pods):
        refused: Response | None = None
        for pod in pods[begun : begun + batch]:
            made: Response = yield Create(pod)
            if not made.ok:
                yield from _expect_fewer(uid, 1)
                refused = refused or made
        begun = min(begun + batch, len(pods))
        if refused is not None:
            yield from _expect_fewer(uid, len(pods) - begun)
            return refused
        batch *= 2
    return None


def _expect_fewer(uid: str, creations: int, deletion: str = "") -> Program[Ask, Any, None]:
    expected = (yield from known_of(uid)).expected
    if expected is not None:
        expected = evolve(expected.without(deletion), creations=expected.creations - creations)
        yield from remember(uid, expected=expected)


def delete_pods(
    view: View, job: Job, pods: Sequence[Pod], *, keep_tracking: bool
) -> Program[Ask, Any, Response | None]:
    """Delete these pods. ``keep_tracking``: they are still to be counted.

    Gives the last answer that has failed, None when all are deleted.
    """
    uid = job.metadata.uid
    if not keep_tracking:
        uids = tuple(pod.metadata.uid for pod in pods)
        yield from remember(uid, expected=Expectations(0, uids, view.now))
    failed: Response | None = None
    for pod in pods:
        answer: Response = Response()
        if not keep_tracking:
            answer = yield from stop_tracking(view, pod)
        if answer.ok:
            answer = yield Delete(Pod.kind, key_of(pod), uid=pod.metadata.uid)
        if not answer.ok:
            yield from _expect_fewer(uid, 0, pod.metadata.uid)
            failed = failed if answer.code == 404 else answer
    return failed


def stop_tracking(view: View, pod: Pod) -> Program[Ask, Any, Response]:
    """Take the tracking finalizer off the pod, whatever else is written to it meanwhile."""
    if not is_tracked(pod):
        return Response()
    version, uid = view.resource_version(pod), pod.metadata.uid
    answer = Response()
    for _ in range(PATCHED_AGAIN):
        left = tuple(each for each in pod.metadata.finalizers if each != TRACKING)
        answer = yield Update(evolve(pod, metadata=evolve(pod.metadata, finalizers=left)), version)
        if answer.code != 409:
            break
        found: Response = yield Get(Pod.kind, key_of(pod))
        if not found.ok and found.code != 404:
            return found
        if not found.ok or found.obj.metadata.uid != uid:
            return Response()
        pod, version = found.obj, found.resource_version
    return Response() if answer.code == 404 else answer
