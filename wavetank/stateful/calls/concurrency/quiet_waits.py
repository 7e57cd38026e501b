"""Decides whether the cluster may yet end a wait in which nothing has happened for a long time."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.controllers.job.conditions import is_job_finished
from wavetank.stateful.options.definitions import MachineKind

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution

MAX_WAIT_FOR_CRON_JOB = 3600
"""A CronJob or a container that restarts changes the cluster for ever, so it counts this long."""

MAX_WAIT_FOR_POD = 7 * 86_400
"""A pod that runs to completion counts for this long."""


def may_end_quiet_wait(execution: Execution[Any], quiet_seconds: float) -> bool:
    """Return whether time alone will still end a container, a fault or a watch, or start a Job."""
    if execution.kind is not MachineKind.CLUSTER or quiet_seconds > MAX_WAIT_FOR_POD:
        return False
    plane = execution.plane
    if execution.time.schedule.outages.ends_in(plane.clock):
        return True
    if quiet_seconds <= execution.calls.longest_watch:
        return True
    is_early = quiet_seconds <= MAX_WAIT_FOR_CRON_JOB
    if is_early and any(not each.spec.suspend for each in plane.objects(CronJob)):
        return True
    jobs = [each for each in plane.objects(Job) if not is_job_finished(each)]
    if any(each.spec.active_deadline_seconds and not each.spec.suspend for each in jobs):
        return True
    if not is_early and plane.objects(CronJob):
        return False
    pods = (each for each in plane.objects(Pod) if not is_terminal(each))
    ending = (each for each in pods if is_early or each.spec.restart_policy != "Always")
    return any(_has_timer(plane, each) for each in ending)


def _has_timer(plane: ControlPlane, pod: Pod) -> bool:
    machine = plane.machines.get(pod.spec.node_name)
    on_node = machine.pods.get(pod.metadata.uid) if machine else None
    times = ((e.starts_at, e.ends_at) for e in (on_node.containers if on_node else ()))
    return any((time or 0) > plane.clock for each in times for time in each)
