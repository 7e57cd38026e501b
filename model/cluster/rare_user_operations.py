"""Less common user operations: taints, labels, rollbacks, load changes and node removal.

They follow the conventions in ``users.py``, and are enabled only if the configuration sets
``rare_wishes``. A changed object is written as a whole, as with ``kubectl edit``.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from wavetank.model.api.autoscaling import HorizontalPodAutoscaler
from wavetank.model.api.meta import ObjectMeta, is_deleting, key_of, owned_by
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodTemplate
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.controller_registry import Cast
from wavetank.model.cluster.failures import power_off
from wavetank.model.cluster.kubectl import WORKLOADS, apply, delete, kind_and_key
from wavetank.model.cluster.users import (
    OfNode,
    OfObject,
    Wish,
    ask_for,
    called,
    configured,
    is_permitted,
    scalable,
    wish_rule,
)
from wavetank.model.controllers.autoscaling.metrics import LOAD
from wavetank.model.controllers.new_replica_set import HASH_LABEL, REVISION
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.semantic_types import ObjectKey
from wavetank.model.values import frozen

Moved = Transition[ControlPlane]
Domains = tuple[Sequence[object], ...]

POLICIES = ("Orphan", "Foreground")
"""The deletion propagation policies of :class:`DeleteWith`. ``DeleteObject`` uses Background."""

LOADS = (1, 3, 6)
"""The load levels, as the number of pods needed to handle the load."""


@frozen
class TaintNode(OfNode):
    """A user adds the configured taints to a node. The default taint evicts its pods."""

    def sentence(self) -> str:
        return f"a user taints node {self.node}"


@frozen
class UntaintNode(OfNode):
    """A user removes the configured taints from a node."""

    def sentence(self) -> str:
        return f"a user removes the taint from node {self.node}"


@frozen
class LabelNode(OfNode):
    """A user adds a label that pods select to a node, or removes it if the node has it.

    ``label``: the label, for example ``pool=web``.
    """

    label: str

    def sentence(self) -> str:
        return f"a user toggles the label {self.label} on node {self.node}"


@frozen
class SwitchOff(OfNode):
    """A machine is removed permanently, together with its Node object."""

    def sentence(self) -> str:
        return f"node {self.node} is shut down permanently and its Node object is deleted"


@frozen
class TakeLabels(Action):
    """A user removes all labels from a pod, to debug it while a replacement does its work.

    ``pod``: the pod's key.
    """

    pod: ObjectKey

    def sentence(self) -> str:
        return f"a user removes all labels from pod {self.pod}"


@frozen
class RollBack(Action):
    """A user rolls a Deployment back to its previous revision.

    ``deployment``: the Deployment's key.
    """

    deployment: ObjectKey

    def sentence(self) -> str:
        return f"a user rolls back {called(self.deployment)}"


@frozen
class DeleteWith(OfObject):
    """A user deletes an object with an explicit propagation policy for its dependents.

    ``propagation``: Orphan or Foreground.
    """

    propagation: str = POLICIES[0]

    def sentence(self) -> str:
        return f"a user deletes {self.obj} with propagationPolicy={self.propagation}"


@frozen
class PutLoad(Action):
    """The load on a workload changes.

    ``workload``: its key, preceded by its kind unless it is a Deployment. ``pods``: the load, as
    the number of pods that it keeps at the autoscaler's target utilization.
    """

    workload: str
    pods: int

    def sentence(self) -> str:
        return (
            f"the load on {called(self.workload)} changes to need {self.pods} "
            f"pod{'s' * (self.pods != 1)}"
        )


def _taint(plane: ControlPlane, action: TaintNode | UntaintNode) -> Wish | None:
    node = plane.object(Node.kind, action.node)
    wanted, keys = isinstance(action, TaintNode), {each.key for each in plane.config.taints}
    if node is None or any(each.key in keys for each in node.spec.taints) is wanted:
        return None
    others = tuple(each for each in node.spec.taints if each.key not in keys)
    taints = (*others, *plane.config.taints) if wanted else others
    return _write(evolve(node, spec=evolve(node.spec, taints=taints)))


def _label(plane: ControlPlane, action: LabelNode) -> Wish | None:
    node = plane.object(Node.kind, action.node)
    if node is None:
        return None
    (key, _, value), labels = action.label.partition("="), node.metadata.labels
    labels = labels.discard(key) if labels.get(key) == value else labels.set(key, value)
    return _write(evolve(node, metadata=evolve(node.metadata, labels=labels)))


def _labels_asked_for(plane: ControlPlane) -> tuple[str, ...]:
    """Return the labels in the workloads' node selectors, except those that kubelets set."""
    owners = (obj for obj in plane.config.objects if isinstance(obj, WORKLOADS))
    selected = (pair for obj in owners for pair in obj.spec.template.spec.node_selector.items())
    return tuple(
        sorted({f"{key}={value}" for key, value in selected if "kubernetes.io/" not in key})
    )


def _take_labels(plane: ControlPlane, action: TakeLabels) -> Wish | None:
    pod = plane.object(Pod.kind, action.pod)
    if pod is None or is_deleting(pod) or not pod.metadata.labels:
        return None
    return _write(evolve(pod, metadata=evolve(pod.metadata, labels=FrozenMap())))


def _roll_back(plane: ControlPlane, action: RollBack) -> Wish | None:
    deployment = plane.object(Deployment.kind, action.deployment)
    if deployment is None or deployment.spec.paused:
        return None
    every = iter(plane.objects(ReplicaSet.kind))
    owned: tuple[Any, ...] = tuple(owned_by(every, deployment.metadata.uid))
    if len(owned) < 2:
        return None
    before = sorted(owned, key=_revision)[-2].spec.template
    template = evolve(deployment.spec.template, metadata=_unhashed(before), spec=before.spec)
    if template == deployment.spec.template:
        return None
    return _write(evolve(deployment, spec=evolve(deployment.spec, template=template)))


def _revision(rs: ReplicaSet) -> int:
    annotation = rs.metadata.annotations.get(REVISION, "")
    return int(annotation) if annotation.isdecimal() else 0


def _unhashed(template: PodTemplate) -> ObjectMeta:
    return evolve(template.metadata, labels=template.labels.discard(HASH_LABEL))


def _delete_with(plane: ControlPlane, action: DeleteWith) -> Wish | None:
    wanted = configured(plane.config).get(action.obj)
    now = None if wanted is None else plane.stored_object(wanted.kind, key_of(wanted))
    if now is None or is_deleting(now):
        return None
    return Wish(delete, (now.kind, key_of(now), None, action.propagation), key_of(now))


def loaded(target: Any, scaler: HorizontalPodAutoscaler, pods: int) -> Any:
    """Return the workload annotated with the CPU load for which its autoscaler wants ``pods`` pods.

    Return None if the autoscaler does not scale on CPU utilization relative to the pods' requests.
    """
    for metric in scaler.spec.metrics:
        resource = metric.get("resource") or {}
        percent = (resource.get("target") or {}).get("averageUtilization")
        containers = target.spec.template.spec.containers
        cpu_per_pod = sum(container.requests.get("cpu", 0) for container in containers)
        if resource.get("name") == "cpu" and percent and cpu_per_pod:
            load = f"{pods * cpu_per_pod * percent // 100}m"
            annotations = target.metadata.annotations.set(f"{LOAD}cpu", load)
            return evolve(target, metadata=evolve(target.metadata, annotations=annotations))
    return None


def _put_load(plane: ControlPlane, action: PutLoad) -> Wish | None:
    kind, key = kind_and_key(action.workload)
    workload = plane.stored_object(kind, key)
    for scaler in () if workload is None else plane.objects(HorizontalPodAutoscaler.kind):
        target = scaler.spec.scale_target_ref
        if scaler.metadata.namespace == workload.metadata.namespace and (
            (target.kind, target.name) == (kind, workload.metadata.name)
        ):
            wanted = loaded(workload, scaler, action.pods)
            return None if wanted is None or wanted == workload else _write(wanted)
    return None


def _write(wanted: Any) -> Wish:
    return Wish(apply, (wanted,), key_of(wanted))


def _why_not_switch_off(plane: ControlPlane, action: SwitchOff) -> str | None:
    if plane.wishes <= 0:
        return "no user operations are left in this run"
    if plane.machines[action.node].gone:
        return "the node has already been removed"
    return "the API server is down" if plane.cache_for(KUBECTL) is None else None


def _switch_off(cast: Cast, plane: ControlPlane, action: SwitchOff) -> Moved:
    """Power off a machine, and delete its Node object as a cloud provider would."""
    moved = power_off(cast, plane, action.node, "the node was removed")
    machine = evolve(moved.world.machines[action.node], gone=True)
    plane = evolve(moved.world, machines=moved.world.machines.set(action.node, machine))
    deletion = Wish(delete, (Node.kind, action.node, None), action.node)
    deleted = ask_for(cast, plane, deletion)
    return Transition(deleted.world, (*moved.observed, *deleted.observed))


def _nodes(plane: ControlPlane) -> Domains:
    return (plane.nodes,)


def _may(plane: ControlPlane) -> bool:
    return plane.config.rare_wishes


def _may_switch_off(plane: ControlPlane) -> bool:
    """Return whether nodes may be removed, which requires the pod garbage collector."""
    return _may(plane) and "pod-garbage-collector" in plane.names and is_permitted(plane, SwitchOff)


def rare_rules(cast: Cast) -> tuple[Rule[ControlPlane], ...]:
    """Return the rules for the less common user operations."""

    def names(plane: ControlPlane) -> Domains:
        return (tuple(configured(plane.config)), POLICIES)

    def deployments(plane: ControlPlane) -> Domains:
        return (tuple(name for name in scalable(plane.config) if " " not in name),)

    def loads(plane: ControlPlane) -> Domains:
        return (scalable(plane.config), LOADS)

    def pods(plane: ControlPlane) -> Domains:
        return (plane.pods,)

    def rule(action: type[Action], wished: Any, domains: Any) -> Rule[ControlPlane]:
        return wish_rule(cast, action, wished, domains, 1, allowed=_may)

    return (
        rule(TaintNode, _taint, _nodes),
        rule(UntaintNode, _taint, _nodes),
        rule(TakeLabels, _take_labels, pods),
        rule(RollBack, _roll_back, deployments),
        rule(DeleteWith, _delete_with, names),
        rule(PutLoad, _put_load, loads),
        Rule(
            SwitchOff,
            lambda plane, action: _switch_off(cast, plane, action),
            _nodes,
            _why_not_switch_off,
            weight=1,
            allowed=_may_switch_off,
        ),
        wish_rule(
            cast,
            LabelNode,
            _label,
            lambda plane: (plane.nodes, _labels_asked_for(plane)),
            allowed=lambda plane: _may(plane) and bool(_labels_asked_for(plane)),
        ),
    )
