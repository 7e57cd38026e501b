"""Deployments and ReplicaSets: pods of one template, any of which is as good as another.

Models apps/v1 ``types.go``. Rules of this file: ``max_surge`` and ``max_unavailable`` are integers
or percentages such as ``"25%"``.
"""

from __future__ import annotations

from typing import ClassVar

from attrs import frozen

from wavetank.model.api.meta import Condition, ObjectMeta, condition
from wavetank.model.api.pod import PodTemplate
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.wire import NOTHING, Rest, wire
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Generation, Steady


@frozen
class ReplicaSetSpec:
    """``replicas`` pods of ``template``, found by ``selector``.

    ``min_ready_seconds``: for how long a pod has to be ready to be available.
    """

    replicas: int = 1
    selector: LabelSelector = wire(LabelSelector(), filled=False)
    template: PodTemplate = PodTemplate()
    min_ready_seconds: Steady = 0
    rest: Rest = NOTHING


@frozen
class ReplicaSetStatus:
    """What the ReplicaSet controller counted, in its own cache.

    ``replicas``: pods; ``ready_replicas``, ``available_replicas``: so many of them are.
    ``observed_generation``: of the spec that was counted by. For clients only:
    ``fully_labeled_replicas``, pods with all labels of the template, and ``conditions``.
    """

    replicas: int = wire(0, written=True)
    ready_replicas: int = 0
    available_replicas: int = 0
    observed_generation: Generation = 0
    fully_labeled_replicas: int = 0
    conditions: tuple[Condition, ...] = ()
    rest: Rest = NOTHING


@frozen
class ReplicaSet:
    """A ReplicaSet: ``metadata``, ``spec`` and ``status``."""

    kind: ClassVar[str] = "ReplicaSet"

    metadata: ObjectMeta
    spec: ReplicaSetSpec = ReplicaSetSpec()
    status: ReplicaSetStatus = ReplicaSetStatus()
    rest: Rest = NOTHING


@frozen
class ReplicationControllerSpec:
    """``replicas``, ``template`` and ``min_ready_seconds`` as of a ReplicaSet; ``labels``: those by
    which it selects."""

    replicas: int = 1
    labels: FrozenMap[str, str] = wire(FrozenMap(), key="selector")
    template: PodTemplate = wire(PodTemplate(), filled=False)
    min_ready_seconds: Steady = 0
    rest: Rest = NOTHING

    @property
    def selector(self) -> LabelSelector:
        """As a ReplicaSet would say it."""
        return LabelSelector(self.labels)


@frozen
class ReplicationController:
    """What there was before ReplicaSets: ``metadata``, ``spec`` and ``status``."""

    kind: ClassVar[str] = "ReplicationController"

    metadata: ObjectMeta
    spec: ReplicationControllerSpec = wire(ReplicationControllerSpec(), filled=False)
    status: ReplicaSetStatus = ReplicaSetStatus()
    rest: Rest = NOTHING


@frozen
class RollingUpdate:
    """How fast pods are replaced: ``max_surge`` above the replicas, ``max_unavailable`` below."""

    max_surge: int | str = "25%"
    max_unavailable: int | str = "25%"
    rest: Rest = NOTHING


@frozen
class DeploymentStrategy:
    """``type``: RollingUpdate, as ``rolling_update`` says (None: by default), or Recreate."""

    type: str = "RollingUpdate"
    rolling_update: RollingUpdate | None = None
    rest: Rest = NOTHING

    @property
    def max_surge(self) -> int | str:
        """How many pods there may be above the replicas."""
        return (self.rolling_update or RollingUpdate()).max_surge

    @property
    def max_unavailable(self) -> int | str:
        """How many pods may be missing."""
        return (self.rolling_update or RollingUpdate()).max_unavailable


@frozen
class DeploymentSpec:
    """``replicas`` pods of ``template``, replaced as ``strategy`` says when it changes.

    ``selector``: finds the pods. ``paused``: nothing is rolled out. ``min_ready_seconds``: for
    how long a pod has to be ready to be available. ``revision_history_limit``: old ReplicaSets
    that are kept. ``progress_deadline_seconds``: without progress for so long it has failed.
    """

    replicas: int = 1
    selector: LabelSelector = wire(LabelSelector(), filled=False)
    template: PodTemplate = PodTemplate()
    strategy: DeploymentStrategy = DeploymentStrategy()
    paused: bool = False
    min_ready_seconds: Steady = 0
    revision_history_limit: int = 10
    progress_deadline_seconds: int = 600
    rest: Rest = NOTHING


@frozen
class DeploymentStatus:
    """What the Deployment controller summed up from its ReplicaSets' statuses.

    ``replicas``: pods; ``updated_replicas``: of the current template; ``ready_replicas``,
    ``available_replicas``, ``unavailable_replicas``: so many of them are.
    ``observed_generation``: of the spec that was counted by. ``collision_count``: how often the
    name of a ReplicaSet was taken. ``conditions``: Progressing and Available among them.
    """

    replicas: int = 0
    updated_replicas: int = 0
    ready_replicas: int = 0
    available_replicas: int = 0
    unavailable_replicas: int = 0
    observed_generation: Generation = 0
    collision_count: int = 0
    conditions: tuple[Condition, ...] = ()
    rest: Rest = NOTHING

    @property
    def progressing(self) -> str:
        """ "True" (also when nothing is told), or "False" once the deadline has passed."""
        found = condition(self.conditions, "Progressing")
        return "True" if found is None else found.status


@frozen
class Deployment:
    """A Deployment: ``metadata``, ``spec`` and ``status``."""

    kind: ClassVar[str] = "Deployment"

    metadata: ObjectMeta
    spec: DeploymentSpec = DeploymentSpec()
    status: DeploymentStatus = DeploymentStatus()
    rest: Rest = NOTHING
