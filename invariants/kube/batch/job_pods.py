"""The pods of a Job: how many run, which are deleted, and what an Indexed Job's pods carry.

Sources: Kubernetes documentation (Jobs), and ``manageJob`` in ``job_controller.go``. Each sync is
judged by the cache that it read.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterator

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.oracle.job_syncs import JobSync, is_done, job_sync
from wavetank.invariants.kube.oracle.jobs import (
    FAILURE_COUNTS,
    JOB_DOCS,
    completion_index,
    earlier_failures,
    failure_action,
    has_tracking_finalizer,
    terminal_condition,
)
from wavetank.invariants.kube.oracle.names import COMPLETION_INDEX_ANNOTATION, JOB_CONTROLLER
from wavetank.invariants.kube.oracle.pods import is_ready
from wavetank.invariants.kube.oracle.syncs import Syncs, syncs_in_progress
from wavetank.invariants.plurals import format_count
from wavetank.model.api.batch import Job
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Create, Delete, Update, UpdateStatus
from wavetank.model.client.observed import ReconcileRan

INDEX_VARIABLE = "JOB_COMPLETION_INDEX"


@history(
    "kube",
    source=f"{JOB_DOCS}, controlling parallelism, pod replacement policy",
    sees=(ReconcileRan,),
    by=(JOB_CONTROLLER,),
    ghosts=(syncs_in_progress,),
)
def a_job_creates_only_the_pods_that_it_needs(
    nothing: None, seen: ReconcileRan, syncs: Syncs
) -> Iterator[str]:
    """A Job creates no pod beyond its parallelism or its remaining completions.

    It creates none for an index that has finished or has a pod, and none once its outcome is
    decided. With podReplacementPolicy Failed, a terminating pod still holds its place.
    """
    sync = job_sync(syncs, seen)
    if sync is None or not sync.created:
        return
    for index in Counter(map(completion_index, sync.created)) - Counter(sync.vacancies):
        what = format_count(len(sync.created), "pod") if index < 0 else f"a pod for index {index}"
        yield (
            f"{sync.name} creates {what}, but has room for {len(sync.vacancies)} "
            f"(active={len(sync.active)}, terminating={len(sync.terminating)}, "
            f"succeeded={sync.succeeded}, failed={sync.failed})"
        )


def _progress(pod: Pod) -> tuple[bool, bool, bool]:
    return bool(pod.spec.node_name), pod.status.phase == "Running", is_ready(pod)


def _check_victims(sync: JobSync, victims: list[Pod]) -> Iterator[str]:
    """Check that the pods that stay have their own indexes, and have come furthest."""
    staying = [pod for pod in sync.active if pod not in victims]
    indexes = [completion_index(pod) for pod in staying]
    is_indexed = sync.job.spec.is_indexed
    for pod, index in zip(staying, indexes, strict=True):
        if is_indexed and (index not in sync.indexes or indexes.count(index) > 1):
            yield f"{sync.name} keeps pod {key_of(pod)}, whose index is invalid or a duplicate"
        for victim in filter(sync.is_countable, victims):
            is_duplicate = is_indexed and completion_index(victim) != index
            is_duplicate &= (
                list(map(completion_index, sync.active)).count(completion_index(victim)) > 1
            )
            if not is_duplicate and _progress(victim) > _progress(pod):
                yield f"{sync.name} deletes pod {key_of(victim)}, which is ahead of {key_of(pod)}"


@history(
    "kube",
    source=f"{JOB_DOCS}, suspending a Job, termination and cleanup, elastic Indexed Jobs",
    sees=(ReconcileRan,),
    by=(JOB_CONTROLLER,),
    ghosts=(syncs_in_progress,),
)
def a_job_deletes_exactly_its_surplus_pods(
    nothing: None, seen: ReconcileRan, syncs: Syncs
) -> Iterator[str]:
    """A Job deletes exactly the active pods that it has no use for, the least advanced first.

    Once its outcome is decided, it deletes all of them. Otherwise it first removes the tracking
    finalizer, so that a pod deleted by suspension or scaling does not count as failed.
    """
    sync = job_sync(syncs, seen)
    if sync is None or not (sync.active or sync.deleted):
        return
    for key in sorted(sync.deleted.keys() - map(key_of, sync.active)):
        yield f"{sync.name} deletes pod {key}, which is not one of its active pods"
    touched = {*sync.deleted, *(sync.untracked if sync.may_resize else ())}
    victims = [pod for pod in sync.active if key_of(pod) in touched]
    expected = len(sync.active) if sync.must_stop else sync.surplus * sync.may_resize
    if len(victims) != expected:
        yield (
            f"{sync.name} deletes {len(victims)} of its "
            f"{format_count(len(sync.active), 'active pod')}; expected {expected}"
        )
    elif victims and sync.may_resize:
        yield from _check_victims(sync, victims)
        untracked = {key_of(pod) for pod in victims if not has_tracking_finalizer(pod)}
        for request, response in sync.calls:
            if isinstance(request, Delete) and request.key not in untracked:
                yield f"{sync.name} deletes surplus pod {request.key} with its tracking finalizer"
            elif not isinstance(request, Create | UpdateStatus) and is_done(response):
                untracked.add(key_of(request.obj) if isinstance(request, Update) else request.key)
        for key in map(key_of, victims):
            if key not in sync.deleted and is_done(sync.untracked[key]):
                yield f"{sync.name} stops tracking active pod {key}, but does not delete it"


@history(
    "kube",
    source="JobStatus: active, ready, terminating",
    sees=(ReconcileRan,),
    by=(JOB_CONTROLLER,),
    ghosts=(syncs_in_progress,),
)
def a_job_sync_updates_the_pod_counts(
    nothing: None, seen: ReconcileRan, syncs: Syncs
) -> Iterator[str]:
    """Every sync leaves current counts of the active, ready and terminating pods in the status.

    After a failed request, the counts may be those from before the sync, but never assume that the
    request took effect. The key is then requeued.
    """
    sync = job_sync(syncs, seen)
    if sync is None:
        return
    if sync.errors and seen.requeue_after is None:
        yield f"a request in the sync of {sync.name} failed, but it is not requeued"
    created = sum(response.ok for request, response in sync.calls if isinstance(request, Create))
    staying = [pod for pod in sync.active if not is_done(sync.deleted.get(key_of(pod)))]
    active, terminating, status = len(sync.active), len(sync.terminating), sync.status
    counts = {
        "active": (active, len(staying) + created),
        "ready": (sum(map(is_ready, sync.active)), sum(map(is_ready, staying))),
        "terminating": (terminating, terminating + active - len(staying)),
    }
    for field, (before, after) in counts.items():
        reported = getattr(status, field) or 0
        if reported != after and not (
            sync.errors and min(before, after) <= reported <= max(before, after)
        ):
            yield f"the sync of {sync.name} leaves status.{field}={reported}; expected {after}"


def _check_index(sync: JobSync, pod: Pod) -> Iterator[str]:
    """Yield what the pod of an Indexed Job lacks."""
    job, index = sync.job, completion_index(pod)
    if pod.metadata.labels.get(COMPLETION_INDEX_ANNOTATION) != str(index):
        yield f"the label {COMPLETION_INDEX_ANNOTATION}"
    if pod.spec.rest.get("hostname") != f"{job.metadata.name}-{index}":
        yield f"the hostname {job.metadata.name}-{index}"
    for container in (*pod.spec.init_containers, *pod.spec.containers):
        if [each.get("name") for each in container.rest.get("env") or ()].count(
            INDEX_VARIABLE
        ) != 1:
            yield f"exactly one variable {INDEX_VARIABLE} in container {container.name}"
    if job.spec.backoff_limit_per_index is None:
        return
    previous, expected = sync.last_failure_of(index), [0, 0]
    if previous is not None:
        expected = earlier_failures(previous)
        expected[failure_action(job, previous) == "Ignore"] += 1
    if earlier_failures(pod) != expected or FAILURE_COUNTS[0] not in pod.metadata.annotations:
        yield f"annotations for {expected[0]} counted and {expected[1]} ignored failures"


@history(
    "kube",
    source=f"{JOB_DOCS}, completion mode, backoff limit per index",
    sees=(ReconcileRan,),
    by=(JOB_CONTROLLER,),
    ghosts=(syncs_in_progress,),
)
def a_job_pod_has_its_index_and_metadata(
    nothing: None, seen: ReconcileRan, syncs: Syncs
) -> Iterator[str]:
    """A new Job pod has the annotations and finalizers of its template.

    In an Indexed Job, it also has its index in a label, its hostname and an environment variable,
    and the failure counts of its index in annotations.
    """
    sync = job_sync(syncs, seen)
    if sync is None:
        return
    for pod in sync.created:
        template, metadata = sync.job.spec.template.metadata, pod.metadata
        lacking = [
            f"the annotation {k}" for k in template.annotations if k not in metadata.annotations
        ]
        lacking += [
            f"the finalizer {f}" for f in template.finalizers if f not in metadata.finalizers
        ]
        if sync.job.spec.is_indexed:
            lacking += _check_index(sync, pod)
        for each in lacking:
            yield f"{sync.name} creates a pod without {each}"


Finished = frozenset[tuple[str, str]]
"""Pairs of a process and the UID of a Job that it has marked finished."""


@history(
    "kube",
    source="job_controller.go: finishedJobExpectations",
    start=Finished(),
    sees=(ReconcileRan,),
    by=(JOB_CONTROLLER,),
    ghosts=(syncs_in_progress,),
)
def a_finished_job_is_not_synced_again(
    finished: Finished, seen: ReconcileRan, syncs: Syncs
) -> Generator[str, None, Finished]:
    """A controller that has marked a Job finished leaves it alone, even if its cache is stale.

    After a restart, it knows only what its cache shows.
    """
    sync = syncs.get(seen.process)
    job = None if sync is None else sync.view.get(Job, sync.key)
    if sync is None or job is None:
        return finished
    entry = seen.process, job.metadata.uid
    if entry in finished:
        if job.metadata.uid not in sync.memory or terminal_condition(job.status):
            finished -= {entry}
        elif any(isinstance(request, Create | UpdateStatus) for request, _ in sync.calls):
            yield f"{seen.process} works on Job {sync.key}, which it has already marked finished"
    for request, response in sync.calls_of(UpdateStatus):
        if response.ok and terminal_condition(request.obj.status):
            finished |= {entry}
    return finished
