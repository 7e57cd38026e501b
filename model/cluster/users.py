"""User operations as actions: create, scale, roll out, delete, drain, add and remove nodes.

Users act through the ``kubectl`` process, whose programs are in ``kubectl.py``. Each operation
consumes one of ``ControlPlane.wishes``. An operation that would change nothing in the current state
is disabled. Objects are identified by kind and key, pods by their key.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from typing import Any

from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import Deployment
from wavetank.model.apiserver.requests import Get
from wavetank.model.client.effects import Reconciling
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.controller_registry import Cast
from wavetank.model.cluster.initial_state import add_node
from wavetank.model.cluster.kubectl import (
    WORKLOADS,
    Drained,
    applied,
    apply,
    cordon,
    cordoned,
    delete,
    kind_and_key,
    roll_out,
    rolled_out,
    scale,
    scaled,
    start_drain,
)
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.processes import spawn
from wavetank.model.cluster.request_handling import send
from wavetank.model.cluster.suspension import may_suspend
from wavetank.model.evolve import evolve
from wavetank.model.identity_cache import once, recent
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.semantic_types import NodeName, ObjectKey
from wavetank.model.values import frozen


def called(workload: str) -> str:
    """Return a workload's display name, for example ``Deployment default/web``."""
    return " ".join(kind_and_key(workload))


Moved = Transition[ControlPlane]
Domains = tuple[Sequence[object], ...]


@frozen
class Scale(Action):
    """A user sets the replica count of a Deployment or StatefulSet.

    ``deployment``: the workload's key, preceded by its kind unless it is a Deployment.
    ``replicas``: the new count.
    """

    deployment: str
    replicas: int

    def sentence(self) -> str:
        return (
            f"a user scales {called(self.deployment)} to {self.replicas} "
            f"replica{'s' * (self.replicas != 1)}"
        )


@frozen
class RollOut(Action):
    """A user changes the image of a Deployment, StatefulSet or DaemonSet.

    ``deployment``: the workload's key, preceded by its kind unless it is a Deployment. ``image``:
    the new image of its first container.
    """

    deployment: str
    image: str

    def sentence(self) -> str:
        return f"a user rolls out image {self.image} to {called(self.deployment)}"


@frozen
class OfObject(Action):
    """A user operation on one of the configured objects.

    ``obj``: the object's kind and key, for example ``Deployment default/web``.
    """

    obj: str


@frozen
class Apply(OfObject):
    """A user applies a manifest, which creates or updates the object."""

    def sentence(self) -> str:
        obj, _, version = self.obj.partition("#")
        return f"a user applies {obj}" + (f" (manifest {version})" if version else "")


@frozen
class DeleteObject(OfObject):
    """A user deletes an object, possibly one created by a controller, along with its dependents."""

    def sentence(self) -> str:
        return f"a user deletes {self.obj}"


@frozen
class DeletePod(Action):
    """A user deletes a pod by name.

    ``pod``: the pod's key. ``force``: use a grace period of zero.
    """

    pod: ObjectKey
    force: bool = False

    def sentence(self) -> str:
        how = " with --force --grace-period=0" if self.force else ""
        return f"a user deletes pod {self.pod}{how}"


@frozen
class OfNode(Action):
    """A user operation on a node.

    ``node``: the node's name.
    """

    node: NodeName


@frozen
class Cordon(OfNode):
    """A user marks a node unschedulable."""

    def sentence(self) -> str:
        return f"a user cordons node {self.node}"


@frozen
class Uncordon(OfNode):
    """A user marks a node schedulable again, which ends a drain in progress."""

    def sentence(self) -> str:
        return f"a user uncordons node {self.node}"


@frozen
class Drain(OfNode):
    """A user drains a node, cordoning it and evicting its pods."""

    def sentence(self) -> str:
        return f"a user drains node {self.node}"


@frozen
class RemoveNode(OfNode):
    """A user deletes a Node object. Its machine keeps running and registers again."""

    def sentence(self) -> str:
        return f"a user deletes the Node object {self.node}"


@frozen
class AddNode(OfNode):
    """A spare node is powered on and joins the cluster."""

    def sentence(self) -> str:
        return f"node {self.node} joins the cluster"


def configured(config: KubeConfig) -> Mapping[str, Any]:
    """Return the configured objects by name. Later versions of an object get ``#2`` and so on."""
    return _by_name(config)


@recent(16)
def _by_name(config: KubeConfig) -> Mapping[str, Any]:
    found: dict[str, Any] = {}
    count: dict[str, int] = {}
    for obj in (*config.objects, *config.edits):
        name = f"{obj.kind} {key_of(obj)}"
        count[name] = count.get(name, 0) + 1
        found[f"{name}#{count[name]}" if count[name] > 1 else name] = obj
    return found


@recent(16)
def _workloads(config: KubeConfig) -> tuple[str, ...]:
    """Return the names of the workloads that users can roll out, Deployments first."""
    found = (*config.objects, *config.edits)
    return tuple(
        dict.fromkeys(
            key_of(obj) if kind is Deployment else f"{obj.kind} {key_of(obj)}"
            for kind in WORKLOADS
            for obj in found
            if isinstance(obj, kind)
        )
    )


@once
def scalable(config: KubeConfig) -> tuple[str, ...]:
    """Return the names of the workloads that have a replica count."""
    return tuple(name for name in _workloads(config) if not name.startswith(DaemonSet.kind))


@frozen
class Wish:
    """A user operation, as a program for kubectl to run outside its work queue.

    - ``program``, ``arguments``: the program and its arguments.
    - ``key``: the key of the object that the operation concerns.
    """

    program: Callable[..., Reconciling]
    arguments: tuple[Any, ...]
    key: Hashable


def _scale(plane: ControlPlane, action: Scale) -> Wish | None:
    workload = plane.stored_object(*kind_and_key(action.deployment))
    if scaled(workload, action.replicas) is None:
        return None
    return Wish(scale, (action.deployment, action.replicas), action.deployment)


def _roll_out(plane: ControlPlane, action: RollOut) -> Wish | None:
    workload = plane.stored_object(*kind_and_key(action.deployment))
    if rolled_out(workload, action.image) is None:
        return None
    return Wish(roll_out, (action.deployment, action.image), action.deployment)


def _apply(plane: ControlPlane, action: Apply) -> Wish | None:
    wanted = configured(plane.config).get(action.obj)
    if wanted is None:
        return None
    key, how = key_of(wanted), plane.config.apply_with
    stored = plane.stored_object(wanted.kind, key)
    if how == "update":
        return None if applied(stored, wanted) is None else Wish(apply, (wanted,), key)
    from wavetank.model.cluster.kubectl_apply import apply_by_patch, is_applied

    return None if is_applied(stored, wanted, how) else Wish(apply_by_patch, (wanted, how), key)


def _delete(plane: ControlPlane, action: DeleteObject) -> Wish | None:
    wanted = configured(plane.config).get(action.obj)
    names = kind_and_key(action.obj) if wanted is None else (wanted.kind, key_of(wanted))
    now = plane.stored_object(*names)
    if now is None or is_deleting(now):
        return None
    return Wish(delete, (now.kind, key_of(now), None), key_of(now))


def _delete_pod(plane: ControlPlane, action: DeletePod) -> Wish | None:
    pod = plane.object(Pod.kind, action.pod)
    if pod is None or (is_deleting(pod) and not action.force):
        return None
    return Wish(delete, (Pod.kind, action.pod, 0 if action.force else None), action.pod)


def _cordon(plane: ControlPlane, action: Cordon | Uncordon) -> Wish | None:
    unschedulable = isinstance(action, Cordon)
    if cordoned(plane.object(Node.kind, action.node), unschedulable) is None:
        return None
    return Wish(cordon, (action.node, unschedulable), action.node)


def _drain(plane: ControlPlane, action: Drain) -> Wish | None:
    key, process = Drained(action.node), plane.processes[KUBECTL]
    is_draining = (
        key in process.queue
        or any(each == key for _, each in process.later)
        or any(each.key == key for each in process.running.values())
    )
    exists = plane.object(Node.kind, action.node) is not None
    return None if is_draining or not exists else Wish(start_drain, (key,), key)


def _remove_node(plane: ControlPlane, action: RemoveNode) -> Wish | None:
    exists = plane.object(Node.kind, action.node) is not None
    return Wish(delete, (Node.kind, action.node, None), action.node) if exists else None


Candidates = Callable[[ControlPlane], Iterable[Action] | None]
Wished = Callable[[ControlPlane, Any], Wish | None]


def ask_for(cast: Cast, plane: ControlPlane, wish: Wish) -> Moved:
    """Start a user operation's program and run it until its first write has taken effect.

    While a handler can still be suspended, that write is left pending instead, so that it can race.
    """
    before = plane.processes[KUBECTL].running
    plane = evolve(plane, wishes=plane.wishes - 1)
    moved = spawn(plane, cast[KUBECTL], wish.key, wish.program, wish.arguments)
    plane, seen = moved.world, moved.observed
    fresh = [n for n in plane.processes[KUBECTL].running if n not in before]
    while not any(isinstance(each, ApiEvent) for each in seen):
        running = plane.processes[KUBECTL].running.get(fresh[0]) if fresh else None
        if running is None or running.sent:
            break
        if may_suspend(plane) and not isinstance(running.request, Get):
            break
        moved = send(plane, cast[KUBECTL], fresh[0], True)
        plane, seen = moved.world, (*seen, *moved.observed)
    return Transition(plane, seen)


def wish_rule(
    cast: Cast,
    action: type[Action],
    wished: Wished,
    domains: Callable[[ControlPlane], Domains],
    weight: int = 2,
    candidates: Candidates | None = None,
    allowed: Callable[[ControlPlane], bool] | None = None,
) -> Rule[ControlPlane]:
    """Build the rule for one kind of user operation."""

    def why_not(plane: ControlPlane, chosen: Any) -> str | None:
        if plane.wishes <= 0:
            return "no user operations are left in this run"
        return (
            None
            if wished(plane, chosen) is not None
            else "the operation does not apply in this state"
        )

    def step(plane: ControlPlane, chosen: Any) -> Moved:
        wish = wished(plane, chosen)
        assert wish is not None
        return ask_for(cast, plane, wish)

    def may(plane: ControlPlane) -> bool:
        return is_permitted(plane, action) and (allowed is None or allowed(plane))

    candidates = candidates or _while_wishes_last
    return Rule(action, step, domains, why_not, weight, candidates=candidates, allowed=may)


def is_permitted(plane: ControlPlane, action: type[Action]) -> bool:
    """Return whether the configuration permits this kind of user operation."""
    permitted = plane.config.user_operations
    return permitted is None or action.kind() in permitted


def _spares(plane: ControlPlane) -> Domains:
    return (tuple(node.metadata.name for node in plane.config.spare_nodes),)


def _add_node(cast: Cast, plane: ControlPlane, action: AddNode) -> Moved:
    node = next(n for n in plane.config.spare_nodes if n.metadata.name == action.node)
    return Transition(evolve(add_node(plane, cast, node), wishes=plane.wishes - 1))


def _why_not_add(plane: ControlPlane, action: AddNode) -> str | None:
    if plane.wishes <= 0:
        return "no user operations are left in this run"
    return "the node has already joined" if action.node in plane.nodes else None


def _nodes(plane: ControlPlane) -> Domains:
    return (plane.nodes,)


def _names(plane: ControlPlane) -> Domains:
    return (tuple(configured(plane.config)),)


def _scales(plane: ControlPlane) -> Domains:
    return (scalable(plane.config), plane.config.scales)


def _images(plane: ControlPlane) -> Domains:
    return (_workloads(plane.config), plane.config.images)


def _pods(plane: ControlPlane) -> Domains:
    return (plane.pods, (False, True))


def _while_wishes_last(plane: ControlPlane) -> Iterable[Action] | None:
    return None if plane.wishes > 0 else ()


def _pods_there(plane: ControlPlane) -> Iterable[Action] | None:
    """Return the ``DeletePod`` candidates, restricted to pods that exist."""
    if plane.wishes <= 0:
        return ()
    existing = (key for key in plane.pods if plane.object(Pod.kind, key) is not None)
    return (DeletePod(key, force) for key in existing for force in (False, True))


def user_rules(cast: Cast) -> tuple[Rule[ControlPlane], ...]:
    """Return the rules for user operations."""
    return (
        wish_rule(cast, Scale, _scale, _scales, weight=3),
        wish_rule(cast, RollOut, _roll_out, _images, weight=4),
        wish_rule(cast, Apply, _apply, _names),
        wish_rule(cast, DeleteObject, _delete, _names, weight=1),
        wish_rule(cast, DeletePod, _delete_pod, _pods, weight=1, candidates=_pods_there),
        wish_rule(cast, Cordon, _cordon, _nodes, weight=1),
        wish_rule(cast, Uncordon, _cordon, _nodes, weight=1),
        wish_rule(cast, Drain, _drain, _nodes, weight=2),
        wish_rule(cast, RemoveNode, _remove_node, _nodes, weight=1),
        Rule(
            AddNode,
            lambda plane, action: _add_node(cast, plane, action),
            _spares,
            _why_not_add,
            weight=2,
            candidates=_while_wishes_last,
            allowed=lambda plane: is_permitted(plane, AddNode),
        ),
    )
