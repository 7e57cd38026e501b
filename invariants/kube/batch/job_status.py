"""A Job's counts never decrease, and its outcome is final.

Sources: Kubernetes documentation (Jobs), and the API reference for JobStatus.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.jobs import (
    JOB_DOCS,
    find_true_condition,
    parse_indexes,
    uncounted_pods,
)
from wavetank.model.api.batch import Job, JobStatus
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action


def updated_jobs(observed: tuple[ApiEvent, ...]) -> Iterator[tuple[str, Job, JobStatus]]:
    """Yield (description, Job, previous status) for each Job update."""
    for event in observed:
        if event.kind == Job.kind and event.verb == "updated":
            yield f"Job {event.key}", event.obj, event.before.status


def reported_counts(status: JobStatus) -> tuple[int, int]:
    """Return the (succeeded, failed) counts, including uncountedTerminatedPods."""
    uncounted = uncounted_pods(status)
    return status.succeeded + len(uncounted.succeeded), status.failed + len(uncounted.failed)


@transition(
    "kube",
    source=f"{JOB_DOCS}; kubernetes/kubernetes issue 78721",
    sees=(ApiEvent,),
    of=("Job",),
)
def job_succeeded_and_failed_never_decrease(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A Job's succeeded and failed counts never decrease.

    Its Complete and Failed conditions are final and mutually exclusive. An Indexed Job that is
    scaled down forgets the successes of the indexes that it drops.
    """
    for name, job, old_status in updated_jobs(observed):
        new_status = job.status
        last_index = max(parse_indexes(old_status.completed_indexes), default=-1)
        was_scaled_down = job.spec.is_indexed and last_index >= (job.spec.completions or 0)
        for outcome, old, new in zip(
            ("succeeded", "failed"),
            reported_counts(old_status),
            reported_counts(new_status),
            strict=True,
        ):
            if new < old and not (outcome == "succeeded" and was_scaled_down):
                yield f"the {outcome} count of {name} decreased from {old} to {new}"
        terminal_types = [
            type
            for type in ("Complete", "Failed")
            if find_true_condition(new_status, type) is not None
        ]
        if len(terminal_types) > 1:
            yield f"{name} has both the Complete and the Failed condition"
        for type in ("Complete", "Failed"):
            if find_true_condition(old_status, type) is not None and type not in terminal_types:
                yield f"{name} lost its {type} condition, which is final"
