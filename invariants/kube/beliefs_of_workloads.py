"""What people believe of Deployments, Jobs and CronJobs, and Kubernetes does not promise.

Rules of this file: each is false of real clusters, names its anomaly, and is asked only where that
is hunted. They go by the API and the machines as they are, not by what a controller knew.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any

from wavetank.invariants.invariant import always, eventually, transition
from wavetank.invariants.kube.cron_jobs import SCHEDULED
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import counts, has_ended, is_ready
from wavetank.invariants.kube.rollouts import bounds_of, owned_by
from wavetank.invariants.kube.views import machines
from wavetank.invariants.operations.runs import an_apply_takes_no_pod_away
from wavetank.invariants.selection import selects
from wavetank.model.api.batch import Job
from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.times import parse_time
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.requests import Delete
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.world import Action


def _pods_of(plane: ControlPlane, owner: Any) -> list[Pod]:
    pods = (pod for pod in plane.objects(Pod.kind) if not has_ended(pod))
    return [pod for pod in pods if selects(owner.spec.selector, pod.metadata.labels)]


def _staying_ready(plane: ControlPlane, deployment: Deployment) -> int:
    """How many ready pods it has once its ReplicaSets have as few as they are to."""
    ready = {uid for on in plane.machines.values() for uid, each in on.pods.items() if each.ready}
    return sum(
        min(rs.spec.replicas, sum(pod.metadata.uid in ready for pod in _pods_of(plane, rs)))
        for rs in owned_by(deployment, plane.objects(ReplicaSet.kind))
    )


def _is_scaled_away(seen: ApiEvent) -> bool:
    return seen.by == "replicaset-controller" and isinstance(seen.request, Delete)


@transition(
    "kube", source="rolling.go: reconcileOldReplicaSets [DEP-2]", sees=(ApiEvent,), anomaly="B8"
)
def a_rollout_keeps_enough_pods_ready(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A rollout gives up no ready pod where fewer than maxUnavailable allows would be left."""
    for seen in observed:
        for each in after.objects(Deployment.kind) if seen.by == "deployment-controller" else ():
            left, least = _staying_ready(after, each), bounds_of(each).least
            if left < min(least, _staying_ready(before, each)):
                yield f"{seen.sentence()}: of {least} pods that have to be ready, {left} will be"


@transition(
    "kube",
    source="kubernetes/kubernetes issue 99513; KEP-3973 [DEP-1b]",
    sees=(ApiEvent,),
    anomaly="B9",
)
def pods_on_their_way_out_count_as_surge(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A rollout never has more pods than maxSurge allows, those that are stopping included."""
    for seen in observed:
        for each in after.objects(Deployment.kind) if seen.verb == "created" else ():
            pods, most = _pods_of(after, each), bounds_of(each).most
            if len(pods) > most and len(set(map(controller_of, pods))) > 1:
                yield f"{seen.sentence()}: {key_of(each)} has {len(pods)} pods, and may have {most}"


@eventually(
    "kube",
    source="kubernetes/kubernetes issue 56539 [DEP-LIVE]",
    within=rounds_to_rest,
    anomaly="B10",
)
def what_fits_can_be_rolled_out(plane: ControlPlane) -> Iterator[str]:
    """A Deployment whose pods all have a place can replace them by pods that ask for the same."""
    for each in plane.objects(Deployment.kind):
        pods = _pods_of(plane, each)
        waiting = [pod for pod in pods if not pod.spec.node_name]
        if waiting and len(pods) > each.spec.replicas:
            yield f"{key_of(waiting[0])} has no node, and no old pod may go before it is ready"


@transition(
    "kube", source="kubernetes/kubernetes issue 25238 [OSC-1]", sees=(ApiEvent,), anomaly="B12"
)
def an_autoscaler_alone_decides_the_size(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """Who applies a manifest that has not changed leaves what an autoscaler has made of it."""
    for seen in observed:
        yield from an_apply_takes_no_pod_away(before, action, after, (seen,))


@transition(
    "kube",
    source="kubernetes/kubernetes issue 111443 [RS-3, SPREAD-2]",
    sees=(ApiEvent,),
    anomaly="B13",
)
def a_scale_down_keeps_pods_spread(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """Of ready pods one goes from a node that has most of them."""
    for seen in observed:
        pods = [pod for pod in before.objects(Pod.kind) if counts(pod)]
        if _is_scaled_away(seen) and all(map(is_ready, pods)):
            on, node = Counter(pod.spec.node_name for pod in pods), seen.obj.spec.node_name
            for other in (name for name in on if on[name] > on[node]):
                yield f"{seen.key} goes: {node} keeps {on[node] - 1} pods, {other} {on[other]}"


@transition(
    "kube",
    source="kubernetes/kubernetes pull request 138818 [OWN-1]",
    sees=(ApiEvent,),
    anomaly="B15",
)
def a_replica_set_deletes_only_its_own(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A pod that was left behind on purpose is not deleted by who has owned it before."""
    for seen in observed:
        if _is_scaled_away(seen) and controller_of(seen.before) is None:
            yield f"{seen.by} deletes {seen.key}, which belongs to nobody any more"


@always("kube", source="kubernetes/kubernetes issue 120790 [JOB-4]", when=machines, anomaly="T4")
def a_job_of_one_pod_runs_once(plane: ControlPlane) -> Iterator[str]:
    """The work of a Job with one completion is not done on two machines at once."""
    for job in plane.objects(Job.kind):
        nodes = [
            node
            for node, machine in plane.machines.items()
            for sandbox in machine.pods.values()
            if sandbox.state == "running" and sandbox.key.startswith(f"{key_of(job)}-")
        ]
        if job.spec.completions == 1 and len(set(nodes)) > 1:
            yield f"Job {key_of(job)} is at work on {' and on '.join(nodes)}"


def _started_for(seen: ApiEvent) -> int | None:
    """The time for which a CronJob has just made a Job, None for any other write."""
    is_new = seen.kind == Job.kind and seen.verb == "created"
    return parse_time(seen.obj.metadata.annotations.get(SCHEDULED, "")) if is_new else None


@transition(
    "kube",
    source="kubernetes/kubernetes issues 57853 and 63371 [CRON-3]",
    sees=(ApiEvent,),
    anomaly="T8",
)
def a_forbidden_run_is_left_out(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """With Forbid no Job is made for a time at which the one before was still running."""
    for seen in observed:
        due = _started_for(seen)
        for job in before.objects(Job.kind):
            if due is not None and (job.status.completion_time or 0) > due:
                yield f"{seen.sentence()}, {seen.at - due} s late: then {key_of(job)} still ran"


@transition(
    "kube",
    source="cronjob/utils.go: mostRecentScheduleTime [CRON-3]",
    sees=(ApiEvent,),
    anomaly="T9",
)
def no_job_starts_before_its_time(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A Job is made when its time has come on the clocks of the API servers."""
    for seen in observed:
        due = _started_for(seen)
        if due is not None and due > seen.at:
            yield f"{seen.sentence()}, {due - seen.at} s early; until then no other one is made"
