"""What a Deployment tells of its rollout, and a quota of what is used, where clients look at them.

Sources: Kubernetes documentation (Deployments: Deployment status, progress deadline; Resource
Quotas), and ``kubernetes_invariants`` names in brackets. Rules of this file: whether a rollout is
over, moves or is stuck is told anew from the numbers in the status; what is used is counted anew.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from wavetank.invariants.invariant import eventually, history, transition
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import has_ended
from wavetank.invariants.kube.rollouts import is_of_its_template, owned_by
from wavetank.model.api.meta import Condition, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import parse_quantity
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.service import Service
from wavetank.model.api.times import parse_time
from wavetank.model.api.workloads import Deployment, DeploymentStatus, ReplicaSet
from wavetank.model.apiserver.requests import UpdateStatus
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

DEPLOYMENTS = ProcessName("deployment-controller")
QUOTAS = ProcessName("resourcequota-controller")
CREATED, NOT_CREATED = "NewReplicaSetCreated", "ReplicaSetCreateError"
DONE, TOO_LATE, PAUSED = "NewReplicaSetAvailable", "ProgressDeadlineExceeded", "DeploymentPaused"


def _told(status: DeploymentStatus) -> Condition | None:
    return next((each for each in status.conditions if each.type == "Progressing"), None)


def _is_over(deployment: Deployment) -> bool:
    status, wanted = deployment.status, deployment.spec.replicas
    return status.updated_replicas == status.replicas == status.available_replicas == wanted


def _moves(was: DeploymentStatus, now: DeploymentStatus) -> bool:
    """Whether there are more new pods, or fewer old ones, or more that are ready or available."""
    old_before = was.replicas - was.updated_replicas
    old_now = now.replicas - now.updated_replicas
    return (
        now.updated_replicas > was.updated_replicas
        or old_now < old_before
        or now.ready_replicas > was.ready_replicas
        or now.available_replicas > was.available_replicas
    )


@history(
    "kube",
    source="Deployment documentation: progressing, complete and failed Deployment [DEP-LIVE]",
    sees=(Asked,),
    by=(DEPLOYMENTS,),
)
def a_deployment_tells_of_its_progress(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A rollout is told to be complete when it is, and too late when nothing has moved for long."""
    request = seen.request
    if not isinstance(request, UpdateStatus) or not isinstance(request.obj, Deployment):
        return
    now, was = request.obj, seen.view.get(Deployment, str(seen.key))
    told = _told(now.status)
    if told is None or was is None or is_deleting(was):
        return  # where no client looks it is not told, nor of what is on its way out
    said = f"{seen.sentence()}: Progressing is {told.status}, {told.reason}"
    before = _told(was.status)
    if now.status.collision_count != was.status.collision_count:
        return  # nothing else is told with that
    if told.reason in (CREATED, NOT_CREATED):
        sets = owned_by(was, seen.view.list(ReplicaSet))
        if not any(is_of_its_template(rs, was) and not is_deleting(rs) for rs in sets):
            return
        if before is None or before.reason != told.reason:
            yield f"{said}, and its ReplicaSet was there before"
    if now.spec.paused:
        if told.reason != (TOO_LATE if before and before.reason == TOO_LATE else PAUSED):
            yield f"{said}, and it is paused"
        return
    if told.reason == PAUSED:
        yield f"{said}, and it is not paused"
    if _is_over(now):
        if (told.status, told.reason) != ("True", DONE):
            yield f"{said}, and it is complete"
        return
    if before is None or before.reason in (DONE, PAUSED):
        if told.reason == TOO_LATE:
            yield f"{said}, and it has only begun"
        return
    since = parse_time(str(before.rest.get("lastUpdateTime", ""))) or 0
    waited, moves = seen.view.now - since, _moves(was.status, now.status)
    is_late = waited > now.spec.progress_deadline_seconds and not moves
    if (told.reason == TOO_LATE) is not (is_late or (before.reason == TOO_LATE and not moves)):
        yield f"{said}; it {'moves' if moves else f'has not moved for {waited} s'}"
    if (told.status == "False") is not (told.reason in (TOO_LATE, NOT_CREATED)):
        yield f"{said}, which do not go together"
    if moves and parse_time(str(told.rest.get("lastUpdateTime", ""))) != seen.view.now:
        yield f"{said}: it moves, and does not tell since when"
    if not moves and told.reason == before.reason and told != before:
        yield f"{said}: it does not move, and its deadline begins anew"


@eventually(
    "kube",
    source="Deployment documentation: progressDeadlineSeconds [DEP-LIVE]",
    within=rounds_to_rest,
)
def a_stuck_rollout_is_told(plane: ControlPlane) -> Iterator[str]:
    """In the end a rollout that is not paused is complete, or is told to be too late."""
    for deployment in plane.objects(Deployment.kind):
        told = _told(deployment.status)
        deadline = deployment.spec.progress_deadline_seconds
        if told is None or deployment.spec.paused or deadline > LONGEST or _is_over(deployment):
            continue
        if told.reason not in (TOO_LATE, DONE):
            yield f"Deployment {key_of(deployment)} is not complete, and tells {told.reason}"


LONGEST = 300
"""Seconds: longer deadlines are not waited for."""


def _amount(said: Any) -> int:
    """A quantity in thousandths: ``500m``, ``2``."""
    return parse_quantity(str(said), 1000)


BY_DEADLINE = frozenset({"Terminating", "NotTerminating"})
"""The scopes of the quotas that are counted here."""


def _scopes(pod: Pod) -> set[str]:
    return {"Terminating" if pod.spec.rest.get("activeDeadlineSeconds") else "NotTerminating"}


@eventually("kube", source="Resource Quotas documentation [QUOTA-2]", within=rounds_to_rest)
def a_quota_tells_what_is_used(plane: ControlPlane) -> Iterator[str]:
    """In the end a quota's status has its limits, and what there is of what they limit."""
    if QUOTAS not in plane.processes:
        return
    for quota in plane.objects(ResourceQuota.kind):
        space, scopes = quota.metadata.namespace, set(quota.spec.rest.get("scopes") or ())
        pods = [
            pod
            for pod in plane.objects(Pod.kind)
            if pod.metadata.namespace == space and not has_ended(pod) and scopes <= _scopes(pod)
        ]
        services = [s for s in plane.objects(Service.kind) if s.metadata.namespace == space]
        cpu = sum(each.requests.get("cpu", 0) for pod in pods for each in pod.spec.containers)
        there = {"pods": 1000 * len(pods), "services": 1000 * len(services), "requests.cpu": cpu}
        if any(pod.spec.init_containers or pod.spec.overhead or pod.spec.resources for pod in pods):
            del there["requests.cpu"]  # no plain sum
        if not scopes <= BY_DEADLINE or quota.spec.rest.get("scopeSelector"):
            there = {}
        hard, used = (quota.status.rest.get(name) or {} for name in ("hard", "used"))
        if hard != (quota.spec.rest.get("hard") or {}):
            yield f"ResourceQuota {key_of(quota)} tells of other limits than it has"
        for name in hard:
            if name in there and (name not in used or _amount(used[name]) != there[name]):
                right = there[name] / 1000
                yield f"ResourceQuota {key_of(quota)}: {name} {used.get(name)}, not {right:g}"


@transition(
    "kube",
    source="Resource Quotas documentation [QUOTA-1]",
    sees=(ApiEvent,),
    of=(ResourceQuota.kind,),
)
def no_quota_is_charged_beyond_its_limit(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """What admission adds to a quota stays within it. Who writes the quota itself may tell more."""
    for seen in observed:
        written, path = getattr(seen.request, "obj", None), getattr(seen.request, "path", "")
        is_direct = isinstance(written, ResourceQuota) or "/resourcequotas/" in path
        if (seen.kind, seen.verb) != (ResourceQuota.kind, "updated") or is_direct:
            continue
        hard, used = (seen.obj.status.rest.get(name) or {} for name in ("hard", "used"))
        was = seen.before.status.rest.get("used") or {}
        for name in (each for each in used if each in hard and used[each] != was.get(each)):
            if parse_quantity(str(used[name]), 1000) > parse_quantity(str(hard[name]), 1000):
                yield f"{seen.sentence()}: {used[name]} of {name} are used, {hard[name]} allowed"
