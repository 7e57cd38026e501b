"""What belongs to a rollout and how far it may stray, told anew for the invariants.

Sources: Kubernetes documentation (Deployments: maxSurge, maxUnavailable, pod-template-hash). Rules
of this file: fields are read, and nothing is asked that the Deployment controller decides with.
"""

from __future__ import annotations

from collections.abc import Iterable

from attrs import frozen

from wavetank.model.api.meta import controller_of
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.evolve import evolve

HASH = "pod-template-hash"
"""The label by which the pods of one version are told from those of another."""

DESIRED = "deployment.kubernetes.io/desired-replicas"
"""The annotation that says how many replicas its Deployment had when a ReplicaSet was scaled."""


@frozen
class Bounds:
    """How many pods a rollout may have.

    ``least``: that have to be available; ``most``: in all, those on their way out left out.
    """

    least: int
    most: int


def part_of(amount: int | str, whole: int, *, up: bool) -> int:
    """An amount of pods, or a percentage of the whole, rounded ``up`` or down."""
    if isinstance(amount, int):
        return amount
    hundredths = int(amount.removesuffix("%")) * whole
    return -(-hundredths // 100) if up else hundredths // 100


def bounds_of(deployment: Deployment) -> Bounds:
    """The bounds that the strategy of the Deployment sets."""
    spec = deployment.spec
    if spec.strategy.type == "Recreate":
        return Bounds(0, spec.replicas)
    surge = part_of(spec.strategy.max_surge, spec.replicas, up=True)
    missing = part_of(spec.strategy.max_unavailable, spec.replicas, up=False)
    if not surge and not missing:
        missing = 1
    return Bounds(max(0, spec.replicas - missing), spec.replicas + surge)


def is_owned(obj: ReplicaSet, deployment: Deployment) -> bool:
    """Whether the Deployment manages the ReplicaSet: this one, not another of its name."""
    owner = controller_of(obj)
    return owner is not None and owner.uid == deployment.metadata.uid


def owned_by(deployment: Deployment, sets: Iterable[ReplicaSet]) -> list[ReplicaSet]:
    """Those of the ReplicaSets that are the Deployment's, going or not, the oldest first."""
    found = [rs for rs in sets if is_owned(rs, deployment)]
    return sorted(found, key=lambda rs: (rs.metadata.creation_timestamp, rs.metadata.name))


def is_scaling(rs: ReplicaSet, deployment: Deployment) -> bool:
    """Whether the ReplicaSet has pods, and was last scaled for another size of the Deployment."""
    desired = rs.metadata.annotations.get(DESIRED)
    return rs.spec.replicas > 0 and desired != str(deployment.spec.replicas)


def is_of_its_template(rs: ReplicaSet, deployment: Deployment) -> bool:
    """Whether the ReplicaSet makes the pods that the Deployment wants now."""
    template = rs.spec.template
    labels = {name: value for name, value in template.labels.items() if name != HASH}
    wanted = deployment.spec.template
    same = evolve(template, metadata=wanted.metadata) == wanted
    return (
        same
        and labels == dict(wanted.labels.items())
        and template.annotations == wanted.annotations
    )
