"""A Job's pods: how they are made, let go and deleted, and how many there should be.

Models ``manageJob`` and what it calls (pkg/controller/job/job_controller.go). Rules of this file: a
sync either deletes pods or makes some. Pods are made in batches that double, and the first batch in
which one is refused is the last.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from itertools import islice
from typing import Any

from wavetank.model.api.batch import Job
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import Container, Pod, PodSpec, is_terminal
from wavetank.model.api.wire import freeze
from wavetank.model.apiserver.requests import Get, Response, Update
from wavetank.model.client.asks import Ask
from wavetank.model.client.view import View
from wavetank.model.controllers import expectations
from wavetank.model.controllers.deletion_ranking import ranked
from wavetank.model.controllers.job.failures import (
    INDEX_FAILURES,
    INDEX_IGNORED,
    counts,
    index_failures,
    replaces_only_failed,
)
from wavetank.model.controllers.job.indexes import INDEX, index_of, indexes_of
from wavetank.model.controllers.job.memory import remember
from wavetank.model.controllers.job.tally import TRACKING, Tally, is_tracked
from wavetank.model.evolve import evolve
from wavetank.model.program import Program

MOST_AT_ONCE = 500
"""Pods that are made or deleted in one sync at most."""

VARIABLE = "JOB_COMPLETION_INDEX"


def parallelism_of(job: Job) -> int:
    """How many pods may run at once."""
    return 1 if job.spec.parallelism is None else job.spec.parallelism


def wanted_active(job: Job, of: Tally) -> int:
    """How many pods should run now."""
    parallelism = parallelism_of(job)
    if job.spec.suspend:
        return 0
    if job.spec.completions is None:
        return len(of.active) if of.succeeded else parallelism
    return max(0, min(job.spec.completions - of.succeeded, parallelism))


def surplus(job: Job, of: Tally) -> list[Pod]:
    """The pods to delete: those of an index that another has, then the first of the ranking."""
    pods = ranked(of.active)
    best = {index_of(job, pod): pod for pod in pods}
    best.pop(None, None)
    double = [pod for pod in pods if job.spec.is_indexed and pod not in best.values()]
    count = max(len(double), len(pods) - wanted_active(job, of))
    return sorted(pods, key=lambda pod: pod not in double)[: min(count, MOST_AT_ONCE)]


def missing(job: Job, of: Tally) -> int:
    """How many pods are to be made."""
    terminating = of.terminating if replaces_only_failed(job) else 0
    return max(0, min(wanted_active(job, of) - terminating - len(of.active), MOST_AT_ONCE))


def pending_indexes(job: Job, of: Tally, count: int) -> list[int]:
    """The first indexes for which there is no pod and that are not done."""
    busy = {index_of(job, pod) for pod in of.active}
    if replaces_only_failed(job):
        busy |= {index_of(job, pod) for pod in of.pods if not is_terminal(pod)}
    busy |= {*of.succeeded_indexes, *(of.failed_indexes or ())}
    return list(islice((index for index in indexes_of(job) if index not in busy), count))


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
        finalizers=tuple(dict.fromkeys((*metadata.finalizers, TRACKING))),
    )
    return Pod(about, template.spec if index is None else _numbered(job, index))


def _numbered(job: Job, index: int) -> PodSpec:
    """The spec of a pod that has its index in the name of its host, and in a variable."""
    spec = job.spec.template.spec
    return evolve(
        spec,
        containers=tuple(map(_with_variable, spec.containers)),
        init_containers=tuple(map(_with_variable, spec.init_containers)),
        rest=spec.rest.set("hostname", f"{job.metadata.name}-{index}"),
    )


def _with_variable(container: Container) -> Container:
    variables = container.rest.get("env") or ()
    if any(each.get("name") == VARIABLE for each in variables):
        return container
    source = {"fieldRef": {"apiVersion": "v1", "fieldPath": f"metadata.labels['{INDEX}']"}}
    variable = freeze({"name": VARIABLE, "valueFrom": source})
    return evolve(container, rest=container.rest.set("env", (*variables, variable)))


def create_pods(job: Job, pods: Sequence[Pod], now: int) -> Program[Ask, Any, Response | None]:
    """Make these pods. Gives the answer that has ended it, None when all are made."""
    yield from remember(job.metadata.uid)
    return (yield from expectations.create_pods(job.metadata.uid, pods, now))


def delete_active(job: Job, of: Tally, now: int) -> Program[Ask, Any, Response | None]:
    """Delete the pods of a Job that is over, which are still to be counted; nobody waits for that.

    Gives the last answer that has failed, None when all are deleted.
    """
    uid = job.metadata.uid
    return (yield from expectations.delete_pods(uid, of.active, now, are_expected=True))


def delete_surplus(view: View, job: Job, pods: Sequence[Pod]) -> Program[Ask, Any, Response | None]:
    """Delete pods that are not to be counted. Gives an answer that has failed, if any."""
    uid = job.metadata.uid
    yield from remember(uid)
    first = partial(stop_tracking, view)
    return (yield from expectations.delete_pods(uid, pods, view.now, first=first))


def stop_tracking(view: View, pod: Pod) -> Program[Ask, Any, Response]:
    """Take the tracking finalizer off the pod, whatever else is written to it meanwhile.

    The real controller sends a patch; this is what the API server does with one.
    """
    version, uid = view.resource_version(pod), pod.metadata.uid
    while pod.metadata.uid == uid and is_tracked(pod):
        left = tuple(each for each in pod.metadata.finalizers if each != TRACKING)
        freed = evolve(pod, metadata=evolve(pod.metadata, finalizers=left))
        answer: Response = yield Update(freed, version)
        if answer.ok:
            break
        if answer.code == 409:
            answer = yield Get(Pod.kind, key_of(pod))
        if not answer.ok:
            return Response() if answer.code == 404 else answer
        pod, version = answer.obj, answer.resource_version
    return Response()
