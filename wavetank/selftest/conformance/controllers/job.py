"""Recorded Job syncs of Kubernetes 1.20: pods created and deleted, counts and conditions.

The input has the number of pods in each phase, and the failures already in the Job's status.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.batch import Job, JobSpec, JobStatus
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import Container, Pod, PodSpec, PodStatus, pod_template
from wavetank.model.apiserver.requests import Create, Delete, UpdateStatus
from wavetank.model.controllers.job.legacy_tracking import JOB_CONTROLLER_1_20
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Uid
from wavetank.selftest.conformance.controllers.decision import DecisionKind
from wavetank.selftest.conformance.controllers.single_reconcile import run_reconcile

_LABELS = FrozenMap({"app": "job"})
_POD_PHASES = ("pending", "running", "succeeded", "failed")


def sync_job(given: Any) -> dict[str, Any]:
    """Return the numbers of creates and deletes, and the status counts if a status was written."""
    template = pod_template(_LABELS, PodSpec((Container(),), restart_policy="Never"))
    spec = JobSpec(
        given["parallelism"], given["completions"], given["backoffLimit"], template=template
    )
    status = JobStatus(failed=given["statusFailedBefore"])
    job = Job(ObjectMeta("foobar", uid=Uid("job")), spec, status)
    pods = [
        _build_pod(job, f"{phase}-{number}", phase.capitalize())
        for phase in _POD_PHASES
        for number in range(given["pods"][phase])
    ]
    result = run_reconcile(JOB_CONTROLLER_1_20, (job, *pods), key_of(job))
    counted: dict[str, Any] = {
        "creations": sum(isinstance(each, Create) for each in result.asked),
        "deletions": sum(isinstance(each, Delete) for each in result.asked),
    }
    if result.note:
        counted["error"] = result.note
    for request in result.asked:
        if isinstance(request, UpdateStatus):
            written = request.obj.status
            counted |= {name: getattr(written, name) for name in ("active", "succeeded", "failed")}
            counted["conditions"] = [f"{c.type}={c.status} {c.reason}" for c in written.conditions]
    return counted


def _build_pod(job: Job, name: str, phase: str) -> Pod:
    metadata = ObjectMeta(name, uid=Uid(name), labels=_LABELS, owner_references=(owner_of(job),))
    return Pod(metadata, job.spec.template.spec, PodStatus(phase))


JOB_DECISION = DecisionKind("job", frozenset({"backoffLimit", "parallelism", "pods"}), sync_job)
