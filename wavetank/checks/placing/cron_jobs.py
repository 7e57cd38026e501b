"""CronJobs: is there room if each that is idle now starts a Job, all of them at once?

Rules of this file: they may never come at once, so a lack of room for them refutes nothing.
"""

from __future__ import annotations

from copy import copy

from attrs import evolve

from wavetank.invariants.feasibility.problem import format_object_name
from wavetank.inventory.demand import Wanted
from wavetank.inventory.workloads import workloads
from wavetank.manifests import Manifests
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.meta import ObjectMeta


def with_next_jobs(wanted: Wanted) -> Wanted:
    """Their pods wait too; ``wanted`` itself where none is idle."""
    jobs = tuple(
        Job(ObjectMeta(each.metadata.name, each.metadata.namespace), each.spec.job_template.spec)
        for each in wanted.manifests.of_kind(CronJob.kind)
        if not each.spec.suspend and not each.status.active
    )
    runs = [job for job in workloads(Manifests(jobs)) if job.replicas]
    groups = [
        evolve(
            wanted.template(job, job.replicas, ""),
            name=format_object_name("CronJob", job.namespace, job.name),
        )
        for job in runs
    ]
    if not groups:
        return wanted
    busy = copy(wanted)
    busy.problem = evolve(wanted.problem, groups=(*wanted.problem.groups, *groups))
    busy.creator, busy.rejected = wanted.creator.copy(), dict(wanted.rejected)
    for job, group in zip(runs, groups, strict=True):
        creation = wanted.create_pods(busy.creator, job, job.replicas)
        if creation.rejections:
            busy.rejected[group.name] = creation
    return busy
