"""In-memory state of the Job controller: what its cache does not reflect yet, per Job.

Models ``ControllerExpectations``, ``uidTrackingExpectations`` and ``backoffStore`` (pkg/controller,
pkg/controller/job). The state is lost on restart and dropped when the Job is deleted.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.pod import Pod
from wavetank.model.client.controller import WatchEvent
from wavetank.model.client.effects import Effect, Recall, Remember
from wavetank.model.controllers import expectations
from wavetank.model.controllers.expectations import (
    EXPECTATIONS_TTL,
    Expectations,
    controller_uid_of,
    object_removed_by,
    satisfied_expectations,
)
from wavetank.model.controllers.job.failures import pod_finish_time
from wavetank.model.controllers.job.pod_counts import JobPodCounts, has_tracking_finalizer
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program
from wavetank.model.semantic_types import Moment
from wavetank.model.values import frozen


@frozen
class JobMemory(Expectations):
    """In-memory state for one Job, in addition to its pod expectations.

    - ``let_go``: UIDs of pods whose tracking finalizer is removed, although the cache still shows
      it.
    - ``failures``: the number of pod failures since the last success.
    - ``last_failure``: the time of the latest failure, on the controller's clock.
    - ``has_ended``: the controller has marked the Job finished, whatever the cache shows
      (``finishedJobExpectations``).
    """

    let_go: tuple[str, ...] = ()
    failures: int = 0
    last_failure: Moment | None = None
    has_ended: bool = False


MemoryByJob = FrozenMap[str, JobMemory]
"""In-memory state by Job UID."""

EMPTY_JOB_MEMORY = JobMemory()


def get_job_memory(uid: str) -> Program[Effect, Any, JobMemory]:
    """Return the current in-memory state for a Job."""
    memory: MemoryByJob = yield Recall()
    return memory.get(uid, EMPTY_JOB_MEMORY)


def update_job_memory(uid: str, **changes: Any) -> Program[Effect, Any, None]:
    """Update fields of a Job's in-memory state."""
    memory: MemoryByJob = yield Recall()
    yield Remember(memory.set(uid, evolve(memory.get(uid, EMPTY_JOB_MEMORY), **changes)))


def drop_job_memory(uid: str) -> Program[Effect, Any, None]:
    """Drop the in-memory state of a finished Job."""
    memory: MemoryByJob = yield Recall()
    yield Remember(memory.discard(uid))


def expectations_expiry_seconds(uid: str, now: int) -> Program[Effect, Any, int | None]:
    """Return the seconds until the Job's expectations expire, or None if none are pending."""
    job_memory = yield from get_job_memory(uid)
    return (
        None
        if satisfied_expectations(job_memory, now)
        else job_memory.since + EXPECTATIONS_TTL + 1 - now
    )


def update_backoff_record(known: JobMemory, of: JobPodCounts) -> JobMemory:
    """Return the state with consecutive failures updated from the newly finished pods.

    ``known`` is the Job's state so far, and ``of`` has the counts of its pods.
    """
    failures = list(map(pod_finish_time, of.new_failures))
    if of.new_successes:
        since = max(map(pod_finish_time, of.new_successes))
        failures = [at for at in failures if at > since]
        known = evolve(known, failures=0, last_failure=None)
    last = max(failures, default=known.last_failure)
    return evolve(known, failures=known.failures + len(failures), last_failure=last)


def observe_finalizer_removal(memory: MemoryByJob, pod: Pod) -> MemoryByJob:
    """Stop overriding the cache's view of this pod's tracking finalizer."""
    job_memory = memory.get(controller_uid_of(pod))
    if job_memory is None:
        return memory
    others = tuple(uid for uid in job_memory.let_go if uid != pod.metadata.uid)
    return memory.set(controller_uid_of(pod), evolve(job_memory, let_go=others))


def update_job_expectations(memory: Any, event: WatchEvent) -> Any:
    """Update the expectations when a pod is added, is deleted or loses its tracking finalizer."""
    if pod := object_removed_by(event) or (
        None if has_tracking_finalizer(event.obj) else event.obj
    ):
        memory = observe_finalizer_removal(memory, pod)
    return expectations.update_expectations(memory, event)
