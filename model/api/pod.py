"""Pods: containers that share one address and one fate, on one node.

Models ``Pod`` (core/v1 ``types.go``) as far as the scheduler, the controllers and the kubelet read
it. Rules of this file: resources are integers, ``cpu`` in millicores, ``memory`` in bytes,
anything else in its own unit. Carried unread so far: volumes.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, ClassVar

from attrs import frozen

from wavetank.model.api.affinity import Affinity
from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.meta import Condition, ObjectMeta, condition, with_condition
from wavetank.model.api.selectors import LabelSelector, Toleration
from wavetank.model.api.wire import NOTHING, Rest, wire
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Address, Mark, NodeName

TERMINAL = ("Succeeded", "Failed")
"""Phases that a pod never leaves."""


@frozen
class ContainerPort:
    """A port that a container listens on.

    ``container_port``: 1 to 65535. ``protocol``: TCP, UDP or SCTP. ``name``: for Services, "" for
    none. ``host_port``: the same on the node's own address, 0 for none; ``host_ip``: on which of
    them, "" for all.
    """

    container_port: int = wire(absent=0)
    protocol: str = "TCP"
    name: str = ""
    host_port: int = 0
    host_ip: str = wire("", key="hostIP")
    rest: Rest = NOTHING


@frozen
class Probe:
    """When the kubelet asks a container, and how it takes the answers.

    ``initial_delay_seconds``: before the first time. ``period_seconds``: between two.
    ``success_threshold``, ``failure_threshold``: how many equal answers in a row it takes.
    """

    IMPLIED: ClassVar[Mapping[str, Any]] = FrozenMap({"timeoutSeconds": 1})

    initial_delay_seconds: int = 0
    period_seconds: int = 10
    success_threshold: int = 1
    failure_threshold: int = 3
    rest: Rest = NOTHING


@frozen
class ResourceRequirements:
    """``requests``: what is set aside, by resource (millicores, bytes); ``limits``: the most."""

    requests: FrozenMap[str, int] = wire(FrozenMap(), format="quantities")
    limits: FrozenMap[str, int] = wire(FrozenMap(), format="quantities")
    rest: Rest = NOTHING


def _implied_by_image(container: Any) -> Mapping[str, Any]:
    """What the API server writes into every container; the pull policy depends on the tag."""
    _, _, tag = container.image.rpartition("/")[2].partition(":")
    latest = "@" not in container.image and " " not in container.image and tag in ("", "latest")
    return _IMPLIED_LATEST if latest else _IMPLIED_OTHER


_IMPLIED_OTHER: FrozenMap[str, str] = FrozenMap(
    {
        "imagePullPolicy": "IfNotPresent",
        "terminationMessagePath": "/dev/termination-log",
        "terminationMessagePolicy": "File",
    }
)
_IMPLIED_LATEST = _IMPLIED_OTHER.set("imagePullPolicy", "Always")


@frozen
class Container:
    """One container.

    ``name``: unique in its pod. ``image``: what it runs. ``resources``: what it asks for.
    ``ports``: what it listens on. ``readiness_probe``: whether it may be sent requests, None: it
    may as soon as it runs. ``liveness_probe``: whether it has to be started again.
    ``restart_policy``: "Always" makes a sidecar of an init container, "" for the pod's.
    """

    IMPLIED: ClassVar[Any] = staticmethod(_implied_by_image)

    name: str = wire("main", absent="")
    image: str = ""
    resources: ResourceRequirements = ResourceRequirements()
    ports: tuple[ContainerPort, ...] = ()
    readiness_probe: Probe | None = None
    liveness_probe: Probe | None = None
    restart_policy: str = ""
    rest: Rest = NOTHING

    @property
    def requests(self) -> FrozenMap[str, int]:
        """What is set aside for it, by resource (millicores, bytes).

        In a template a limit stands for the request that its pods will be given.
        """
        requests, limits = self.resources.requests, self.resources.limits
        return (
            limits.update(requests)
            if limits and any(n not in requests for n in limits)
            else requests
        )

    @property
    def limits(self) -> FrozenMap[str, int]:
        """The most that it may use, by resource (millicores, bytes)."""
        return self.resources.limits


@frozen
class TopologySpreadConstraint:
    """How evenly pods have to spread over the values of a node label.

    ``topology_key``: the label. ``max_skew``: by how many pods two values may differ, at least 1.
    ``when_unsatisfiable``: DoNotSchedule or ScheduleAnyway. ``label_selector``: which pods count.
    ``min_domains``: values that have to be there, None for one. ``node_affinity_policy``,
    ``node_taints_policy``: Honor or Ignore, which nodes count. ``match_label_keys``: labels of
    the pod whose values the pods that count have to share.
    """

    topology_key: str = ""
    max_skew: int = wire(1, absent=0)
    when_unsatisfiable: str = wire("DoNotSchedule", absent="")
    label_selector: LabelSelector | None = None
    min_domains: int | None = None
    node_affinity_policy: str = wire("Honor", written=False)
    node_taints_policy: str = wire("Ignore", written=False)
    match_label_keys: tuple[str, ...] = ()
    rest: Rest = NOTHING


@frozen
class PodSpec:
    """What a pod should be.

    ``containers``: at least one. ``node_name``: "" until it is bound, and then never changes.
    ``node_selector``: labels that its node has to have. ``tolerations``: taints that it stands.
    ``affinity``, ``topology_spread_constraints``: where else it wants to be. ``priority``: larger
    goes first. ``termination_grace_period_seconds``: how long its containers are given to stop.
    ``restart_policy``: Always, OnFailure or Never. ``scheduler_name``: who binds it.
    ``init_containers``: run to their end before the others, one by one; sidecars go on running.
    ``resources``: what is asked for the pod as a whole, None where only containers ask.
    ``overhead``: what its runtime takes besides, by resource.
    """

    IMPLIED: ClassVar[Mapping[str, Any]] = FrozenMap(
        {"dnsPolicy": "ClusterFirst", "securityContext": FrozenMap()}
    )

    containers: tuple[Container, ...] = ()
    node_name: NodeName = ""
    node_selector: FrozenMap[str, str] = FrozenMap()
    tolerations: tuple[Toleration, ...] = ()
    affinity: Affinity | None = None
    topology_spread_constraints: tuple[TopologySpreadConstraint, ...] = ()
    priority: int = 0
    termination_grace_period_seconds: int = 30
    restart_policy: str = "Always"
    scheduler_name: str = "default-scheduler"
    init_containers: tuple[Container, ...] = ()
    resources: ResourceRequirements | None = None
    overhead: FrozenMap[str, int] = wire(FrozenMap(), format="quantities")
    rest: Rest = NOTHING


READY = "Ready"
"""The condition that a pod can be sent requests."""


@frozen
class PodStatus:
    """What a pod is, as its kubelet reported it.

    ``phase``: Pending, Running, Succeeded, Failed. ``conditions``: Ready among them. ``pod_ip``:
    its address, "" before it has one. ``start_time``: when the kubelet took it on, in seconds on
    its clock. ``container_statuses``, ``init_container_statuses``: one a container. ``reason``: why
    it failed. ``nominated_node_name``: where room is being made for it, "" for nowhere.
    """

    phase: str = "Pending"
    conditions: tuple[Condition, ...] = ()
    pod_ip: Address = wire("", key="podIP")
    start_time: Mark | None = wire(None, format="time")
    container_statuses: tuple[ContainerStatus, ...] = ()
    init_container_statuses: tuple[ContainerStatus, ...] = ()
    reason: str = ""
    nominated_node_name: str = ""
    rest: Rest = NOTHING

    @property
    def ready(self) -> bool:
        """Whether the Ready condition is true."""
        found = condition(self.conditions, READY)
        return found is not None and found.status == "True"

    @property
    def ready_since(self) -> int | None:
        """Since when the Ready condition is what it is, in seconds on the kubelet's clock."""
        found = condition(self.conditions, READY)
        return None if found is None else found.last_transition_time

    @property
    def restart_count(self) -> int:
        """How often its most restarted container was started again."""
        return max((each.restart_count for each in self.container_statuses), default=0)


def with_ready(status: PodStatus, ready: bool, since: int | None) -> PodStatus:
    """The status with its Ready condition told, since a time on the kubelet's clock."""
    said = with_condition(status.conditions, READY, "True" if ready else "False", since)
    return status if said is status.conditions else evolve(status, conditions=said)


@frozen
class PodTemplate:
    """What a workload's pods are made from: their ``metadata`` and their ``spec``."""

    metadata: ObjectMeta = ObjectMeta(namespace="")
    spec: PodSpec = PodSpec()
    rest: Rest = NOTHING

    @property
    def labels(self) -> FrozenMap[str, str]:
        """The labels that its pods get."""
        return self.metadata.labels

    @property
    def annotations(self) -> FrozenMap[str, str]:
        """The annotations that its pods get."""
        return self.metadata.annotations


def pod_template(labels: FrozenMap[str, str], spec: PodSpec) -> PodTemplate:
    """A template of pods with these labels."""
    return PodTemplate(ObjectMeta(namespace="", labels=labels), spec)


@frozen
class Pod:
    """A pod: ``metadata``, what it should be (``spec``) and what it is (``status``)."""

    kind: ClassVar[str] = "Pod"

    metadata: ObjectMeta
    spec: PodSpec = PodSpec()
    status: PodStatus = PodStatus()
    rest: Rest = NOTHING


def is_gated(pod: Pod) -> bool:
    """True while somebody holds the pod back from being scheduled (``schedulingGates``)."""
    return bool(pod.spec.rest and pod.spec.rest.get("schedulingGates"))


def is_terminal(pod: Pod) -> bool:
    """True when the pod has run to its end, well or not."""
    return pod.status.phase in TERMINAL


def is_active(pod: Pod) -> bool:
    """True when the pod counts as a replica: not at its end, and nobody has deleted it."""
    return pod.metadata.deletion_timestamp is None and pod.status.phase not in TERMINAL


def is_available(pod: Pod, min_ready_seconds: int, now: int) -> bool:
    """True when the pod has been ready for long enough."""
    status = pod.status
    if not status.ready:
        return False
    return min_ready_seconds == 0 or (
        status.ready_since is not None and status.ready_since + min_ready_seconds <= now
    )


def available_in(pods: Iterable[Pod], min_ready_seconds: int, now: int) -> int | None:
    """In how many seconds the next of the ready pods will have been so for long enough, if any."""
    since = (pod.status.ready_since or 0 for pod in pods if pod.status.ready)
    left = [each + min_ready_seconds - now for each in since] if min_ready_seconds else []
    return min((each for each in left if each > 0), default=None)


def node_of(pod: Pod) -> str:
    """The node that the pod is bound to, "" for none."""
    return pod.spec.node_name


def grace_of(pod: Pod) -> int | None:
    """Seconds that the pod is given when it is deleted; None where no node may be running it."""
    if not pod.spec.node_name or is_terminal(pod):
        return None
    return pod.spec.termination_grace_period_seconds
