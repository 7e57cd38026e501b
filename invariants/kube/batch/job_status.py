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
)
from wavetank.model.api.batch import Job, JobStatus, UncountedTerminatedPods
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action


def updated_jobs(observed: tuple[ApiEvent, ...]) -> Iterator[tuple[str, Job, JobStatus]]:
    """Yield (description, Job, previous status) for each Job update."""
    for seen in observed:
        if seen.kind == Job.kind and seen.verb == "updated":
            yield f"Job {seen.key}", seen.obj, seen.before.status


def reported_counts(status: JobStatus) -> tuple[int, int]:
    """Return the (succeeded, failed) counts, including uncountedTerminatedPods."""
    uncounted = status.uncounted_terminated_pods or UncountedTerminatedPods()
    return status.succeeded + len(uncounted.succeeded), status.failed + len(uncounted.failed)


def _has_condition(status: JobStatus, type: str) -> bool:
    return find_true_condition(status, type) is not None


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
    for name, job, was in updated_jobs(observed):
        now, last = job.status, max(parse_indexes(was.completed_indexes), default=-1)
        was_scaled_down = job.spec.is_indexed and last >= (job.spec.completions or 0)
        for what, old, new in zip(
            ("succeeded", "failed"), reported_counts(was), reported_counts(now), strict=True
        ):
            if new < old and not (what == "succeeded" and was_scaled_down):
                yield f"the {what} count of {name} decreased from {old} to {new}"
        ends = [type for type in ("Complete", "Failed") if _has_condition(now, type)]
        if len(ends) > 1:
            yield f"{name} has both the Complete and the Failed condition"
        for type in ("Complete", "Failed"):
            if _has_condition(was, type) and type not in ends:
                yield f"{name} lost its {type} condition, which is final"
