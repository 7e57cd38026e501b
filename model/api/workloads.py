"""Deployment, ReplicaSet and ReplicationController types: sets of interchangeable pods.

Models apps/v1 ``types.go``. ``max_surge`` and ``max_unavailable`` are integers or percentages such
as ``"25%"``.
"""

from __future__ import annotations

from typing import Self

from wavetank.model.api.json_mapping import ApiStruct, json_field
from wavetank.model.api.meta import ApiObject, Condition, condition
from wavetank.model.api.pod import PodTemplate
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Generation, Steady
from wavetank.model.values import frozen

ROLLBACK_TO_ANNOTATION = "deprecated.deployment.rollback.to"
"""Asks the Deployment controller to roll back to a revision; 0 is the previous one."""


@frozen
class ReplicatedSpec(ApiStruct):
    """The desired state of a workload that runs a given number of pods.

    ``replicas``, ``selector``, ``template``: the number, selector and template of the pods.
    """

    replicas: int = 1
    selector: LabelSelector = json_field(LabelSelector(), filled=False)
    template: PodTemplate = PodTemplate()


@frozen
class ReplicaSetSpec(ReplicatedSpec):
    """The desired state of a ReplicaSet.

    ``min_ready_seconds``: how long a pod must be ready before it counts as available.
    """

    min_ready_seconds: Steady = 0


@frozen
class ReplicatedStatus(ApiStruct):
    """What the statuses of a ReplicaSet and of a Deployment share."""

    @property
    def terminating_replicas(self) -> int | None:
        """The pods that are being deleted and have not ended, or None if they are not counted."""
        count = self.rest.get("terminatingReplicas")
        return count if isinstance(count, int) else None

    def with_terminating_replicas(self, count: int) -> Self:
        """Return the status with this count."""
        return evolve(self, rest=self.rest.set("terminatingReplicas", count))


@frozen
class ReplicaSetStatus(ReplicatedStatus):
    """The state of a ReplicaSet, as its controller observed it in its informer cache.

    - ``replicas``, ``ready_replicas``, ``available_replicas``: total, ready and available pods.
    - ``observed_generation``: the generation of the spec that the counts refer to.
    - ``fully_labeled_replicas``: pods that have all the template's labels; only clients read it.
    - ``conditions``: only clients read them.
    """

    replicas: int = json_field(0, written=True)
    ready_replicas: int = 0
    available_replicas: int = 0
    observed_generation: Generation = 0
    fully_labeled_replicas: int = 0
    conditions: tuple[Condition, ...] = ()


@frozen
class ReplicaSet(ApiObject):
    """A ReplicaSet: ``metadata``, ``spec`` and ``status``."""

    kind = "ReplicaSet"

    spec: ReplicaSetSpec = ReplicaSetSpec()
    status: ReplicaSetStatus = ReplicaSetStatus()


@frozen
class ReplicationControllerSpec(ApiStruct):
    """The desired state of a ReplicationController.

    ``replicas``, ``template``, ``min_ready_seconds``: as for a ReplicaSet. ``labels``: the
    selector.
    """

    replicas: int = 1
    labels: FrozenMap[str, str] = json_field(FrozenMap(), key="selector")
    template: PodTemplate = json_field(PodTemplate(), filled=False)
    min_ready_seconds: Steady = 0

    @property
    def selector(self) -> LabelSelector:
        """The selector as a ``LabelSelector``, the form that a ReplicaSet uses."""
        return LabelSelector(self.labels)


@frozen
class ReplicationController(ApiObject):
    """A ReplicationController, the legacy ReplicaSet: ``metadata``, ``spec`` and ``status``."""

    kind = "ReplicationController"

    spec: ReplicationControllerSpec = json_field(ReplicationControllerSpec(), filled=False)
    status: ReplicaSetStatus = ReplicaSetStatus()


@frozen
class RollingUpdateDeployment(ApiStruct):
    """The limits of a rolling update, relative to the desired replica count.

    ``max_surge``: additional pods allowed. ``max_unavailable``: unavailable pods allowed.
    """

    max_surge: int | str = "25%"
    max_unavailable: int | str = "25%"


@frozen
class DeploymentStrategy(ApiStruct):
    """The update strategy of a Deployment.

    ``type``: RollingUpdate or Recreate. ``rolling_update``: its limits, or None for the defaults.
    """

    type: str = "RollingUpdate"
    rolling_update: RollingUpdateDeployment | None = None

    @property
    def max_surge(self) -> int | str:
        """The maximum number or percentage of pods above the desired replica count."""
        return (self.rolling_update or RollingUpdateDeployment()).max_surge

    @property
    def max_unavailable(self) -> int | str:
        """The maximum number or percentage of unavailable pods."""
        return (self.rolling_update or RollingUpdateDeployment()).max_unavailable


@frozen
class DeploymentSpec(ReplicatedSpec):
    """The desired state of a Deployment.

    - ``strategy``: how pods are replaced when the template changes.
    - ``paused``: if true, nothing is rolled out.
    - ``min_ready_seconds``: how long a pod must be ready before it counts as available.
    - ``revision_history_limit``: the number of old ReplicaSets to retain.
    - ``progress_deadline_seconds``: the time without progress after which a rollout has failed.
    """

    strategy: DeploymentStrategy = DeploymentStrategy()
    paused: bool = False
    min_ready_seconds: Steady = 0
    revision_history_limit: int = 10
    progress_deadline_seconds: int = 600


@frozen
class DeploymentStatus(ReplicatedStatus):
    """The observed state of a Deployment, aggregated from the statuses of its ReplicaSets.

    - ``replicas``, ``updated_replicas``: all pods, and those with the current template.
    - ``ready_replicas``, ``available_replicas``, ``unavailable_replicas``: pod counts by state.
    - ``observed_generation``: the generation of the spec that the counts refer to.
    - ``collision_count``: the number of ReplicaSet name collisions.
    - ``conditions``: including Progressing and Available.
    """

    replicas: int = 0
    updated_replicas: int = 0
    ready_replicas: int = 0
    available_replicas: int = 0
    unavailable_replicas: int = 0
    observed_generation: Generation = 0
    collision_count: int = 0
    conditions: tuple[Condition, ...] = ()

    @property
    def progressing(self) -> str:
        """The Progressing condition's status: "True" (also if unset), "False" past the deadline."""
        found = condition(self.conditions, "Progressing")
        return "True" if found is None else found.status


@frozen
class Deployment(ApiObject):
    """A Deployment: ``metadata``, ``spec`` and ``status``."""

    kind = "Deployment"

    spec: DeploymentSpec = DeploymentSpec()
    status: DeploymentStatus = DeploymentStatus()
