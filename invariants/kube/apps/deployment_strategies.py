"""A Deployment resizes its ReplicaSets within the limits of its strategy.

Source: Kubernetes documentation (Deployments: Strategy).
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.names import DEPLOYMENT_CONTROLLER
from wavetank.invariants.kube.oracle.ownership import is_controlled_by
from wavetank.invariants.kube.oracle.pods import (
    has_been_ready_for,
    is_active,
    is_ready,
    is_terminal,
)
from wavetank.invariants.kube.oracle.public_facts import process_clock
from wavetank.invariants.kube.oracle.rollouts import is_scaling_event, rollout_bounds
from wavetank.invariants.kube.oracle.stale_reads import (
    ControllerWrite,
    ReplacedVersions,
    awaited_writes,
    belongs_to,
    may_belong_to,
    versions_replaced_during_syncs,
)
from wavetank.invariants.plurals import format_count
from wavetank.invariants.topics import Only
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action

MAX_REPLICAS_ANNOTATION = "deployment.kubernetes.io/max-replicas"


def _replica_increase(seen: ApiEvent) -> int:
    """Return by how much the write raises the ReplicaSet's spec.replicas."""
    return int(seen.obj.spec.replicas - (seen.before.spec.replicas if seen.before else 0))


_REPLICA_SET_RESIZES = Only(
    writers=(DEPLOYMENT_CONTROLLER,), where=lambda seen: _replica_increase(seen) != 0
)


def _possible_siblings(write: ControllerWrite, owner: Deployment) -> list[list[ReplicaSet]]:
    """Return, for each other ReplicaSet, the versions in which it may be the Deployment's."""
    found = ([rs for rs in e if may_belong_to(rs, owner)] for e in write.others(ReplicaSet.kind))
    return [each for each in found if each]


def _certain_siblings(write: ControllerWrite, owner: Deployment) -> list[list[ReplicaSet]]:
    """Return the versions of each other ReplicaSet that is the Deployment's in all of them."""
    others = write.others(ReplicaSet.kind)
    return [list(each) for each in others if each.certainly(lambda rs: belongs_to(rs, owner))]


def _keeps_available_pods(
    write: ControllerWrite, owners: list[Deployment], siblings: list[list[ReplicaSet]], least: int
) -> bool:
    """Return whether, by the pods themselves, the write may cost none or leave ``least``."""
    rs, pods, plane = write.seen.obj, write.others(Pod.kind), write.plane
    specs = (*owners, rs, *(each for versions in siblings for each in versions))
    waits = [each.spec.min_ready_seconds for each in specs]

    def is_available(owner: ReplicaSet, seconds: int, now: int, pod: Pod) -> bool:
        is_own = is_controlled_by(pod, owner) and is_active(pod)
        return is_own and is_ready(pod) and has_been_ready_for(pod, seconds, now)

    def at_most(owner: ReplicaSet) -> int:
        test = partial(is_available, owner, min(waits), process_clock(plane, write.seen.by))
        return sum(each.possibly(test) for each in pods)

    surely = sum(e.certainly(partial(is_available, rs, max(waits), plane.clock)) for e in pods)
    left = rs.spec.replicas + sum(at_most(versions[0]) for versions in siblings)
    return bool(surely <= rs.spec.replicas or left >= least)


def _may_scale_proportionally(write: ControllerWrite, owner: Deployment) -> bool:
    """Return whether the Deployment's size has changed, or its surge while it is paused.

    The change is then spread over the ReplicaSets one by one, whichever pods are available.
    """
    sets = _possible_siblings(write, owner) + ([[write.seen.before]] if write.seen.before else [])
    active = [rs for versions in sets for rs in versions if rs.spec.replicas]
    most = rollout_bounds(owner).most
    if owner.spec.paused and (
        sum(max(rs.spec.replicas for rs in versions) for versions in sets) > most
        or any(rs.metadata.annotations.get(MAX_REPLICAS_ANNOTATION) != str(most) for rs in active)
    ):
        return True
    return any(is_scaling_event(rs, owner) for rs in active)


@transition(
    "kube",
    source="Deployment documentation: Recreate Deployment",
    sees=(ApiEvent,),
    of=(ReplicaSet.kind,),
    only=_REPLICA_SET_RESIZES,
    ghosts=(versions_replaced_during_syncs,),
)
def recreate_deployment_waits_for_old_pods_to_terminate(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    replaced: ReplacedVersions,
) -> Iterator[str]:
    """A Recreate rollout starts a revision only when no pod of another runs or is terminating.

    This holds only for upgrades. A paused Deployment is scaled without waiting.
    """
    for write in awaited_writes(before, observed, replaced):
        seen, owners = write.seen, write.owners(Deployment.kind)
        if not owners or _replica_increase(seen) != seen.obj.spec.replicas:
            continue
        if any(each.spec.strategy.type != "Recreate" or each.spec.paused for each in owners):
            continue
        for old, *_ in _certain_siblings(write, owners[0]):
            for pod in write.others(Pod.kind):
                if pod.stored and all(
                    e and is_controlled_by(e, old) and not is_terminal(e) for e in pod.each
                ):
                    yield (
                        f"{seen.sentence()}: Recreate Deployment {key_of(owners[0])} starts new "
                        f"pods, although its old pod {key_of(pod.stored)} has not terminated"
                    )


@transition(
    "kube",
    source="Deployment documentation: Max Unavailable",
    sees=(ApiEvent,),
    of=(ReplicaSet.kind,),
    only=_REPLICA_SET_RESIZES,
    ghosts=(versions_replaced_during_syncs,),
)
def deployment_respects_max_unavailable(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    replaced: ReplacedVersions,
) -> Iterator[str]:
    """A Deployment gives up available pods only if replicas - maxUnavailable of them remain.

    It may count them itself, or trust the ReplicaSets' status, which can lag (anomaly B8).
    """
    for write in awaited_writes(before, observed, replaced):
        seen, owners = write.seen, write.owners(Deployment.kind)
        kept = seen.obj.spec.replicas
        if not owners or _replica_increase(seen) > 0 or kept >= seen.obj.status.available_replicas:
            continue
        sets = _possible_siblings(write, owners[0])
        left = kept + sum(max(rs.status.available_replicas for rs in each) for each in sets)
        left += max(0, seen.before.status.available_replicas - seen.before.spec.replicas)
        least = min(rollout_bounds(each).least for each in owners)
        if left >= least or _keeps_available_pods(write, owners, sets, least):
            continue
        if not any(_may_scale_proportionally(write, each) for each in owners):
            yield (
                f"{seen.sentence()}: scaling it to {kept} leaves Deployment {key_of(owners[0])} "
                f"with {format_count(left, 'available pod')}, but maxUnavailable requires {least}"
            )


@transition(
    "kube",
    source="Deployment documentation: Max Surge",
    sees=(ApiEvent,),
    of=(ReplicaSet.kind,),
    only=_REPLICA_SET_RESIZES,
    ghosts=(versions_replaced_during_syncs,),
)
def deployment_respects_max_surge(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    replaced: ReplacedVersions,
) -> Iterator[str]:
    """A Deployment scales a ReplicaSet up only while the total stays within replicas + maxSurge."""
    for write in awaited_writes(before, observed, replaced):
        seen, owners = write.seen, write.owners(Deployment.kind)
        if not owners or _replica_increase(seen) < 0:
            continue
        sets = _certain_siblings(write, owners[0])
        total = seen.obj.spec.replicas + sum(min(rs.spec.replicas for rs in each) for each in sets)
        most = max(rollout_bounds(each).most for each in owners)
        if total > most and not any(_may_scale_proportionally(write, each) for each in owners):
            yield (
                f"{seen.sentence()}: the ReplicaSets of Deployment {key_of(owners[0])} now ask for "
                f"{total} pods, but replicas + maxSurge allows only {most}"
            )
