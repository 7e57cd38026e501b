"""Operations of a managed node pool: replace a node, upgrade all nodes, and delete a node.

A user starts an operation, and the pool takes its stages as separate steps, so that faults and
other operations can happen in between. With surge, the replacement is Ready before the old node is
drained; without, it boots after that node is deleted. As in managed upgrades, only
PodDisruptionBudgets make the pool wait for evicted pods to be replaced. Uncordoning a node during
its drain abandons its operation, and those that wait for it.

These operations happen only if the configuration names them. The reclaim of a spot node
(``spot_nodes.py``) and the growth of a pool (``node_supply.py``) take their stages here too.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any

from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import format_resource_quantity
from wavetank.model.api.volume_attachment import volumes_in_use_on
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.controller_registry import ControllerRegistry
from wavetank.model.cluster.hosts import all_hosts
from wavetank.model.cluster.initial_state import add_node, start_optional_controller
from wavetank.model.cluster.kubectl import DrainKey, is_drainable, start_drain, terminate_pods
from wavetank.model.cluster.node_copies import (
    clone_node,
    unused_copy_name,
    with_allocatable,
    with_label_changes,
)
from wavetank.model.cluster.node_operation import (
    AUTOMATIC_STAGES,
    NEW_NODE_READY,
    RECLAIM,
    RECLAIM_SPOT_NODES,
    REGISTER,
    SHUT_DOWN,
    NodeOperation,
)
from wavetank.model.cluster.processes import with_machine, with_sandbox
from wavetank.model.cluster.rare_user_operations import SwitchOff, decommission_node
from wavetank.model.cluster.subjects import OfNode
from wavetank.model.cluster.users import (
    KubectlOperation,
    is_draining,
    is_operation_named,
    start_user_operation,
    within_operation_budget,
)
from wavetank.model.controllers.pod_gc import POD_GARBAGE_COLLECTOR
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.semantic_types import NodeName
from wavetank.model.values import frozen

BOOT_SECONDS = 60
"""The default time from the request for a machine until its node joins."""

_ADDING = ("boot", "join", "ready")
_REMOVING = ("drain", "delete")

_STAGE_SENTENCES = {
    "boot": "the node pool boots a replacement for node {}",
    "join": "the replacement for node {} joins the cluster",
    "ready": "the node pool sees that the replacement for node {} is Ready",
    "drain": "the node pool drains node {}",
    "delete": "the node pool shuts down node {} and deletes it",
    "time out": "the drain of node {} times out; the node pool shuts it down and deletes it",
    "abandon": "the node pool gives up on node {}, which is no longer cordoned",
    SHUT_DOWN: "spot node {} begins to shut down, and terminates its pods",
    RECLAIM: "the provider reclaims spot node {}",
    REGISTER: "the new node {} joins the cluster",
    NEW_NODE_READY: "the node pool sees that the new node {} is Ready",
}


@frozen
class ReplaceNode(OfNode):
    """A user has a node replaced by a new one of the same pool.

    - ``surge``: the new node joins before the old one is drained.
    - ``drain_timeout``: the seconds after which the old one is deleted anyway; None for never.
    - ``labels``: changes to the new node's labels, as in ``kubectl label``: ``a=b`` or ``a-``.
    - ``boot_seconds``: the time that the new node needs to join.
    - ``allocatable``: the resources in which the new node differs, each with its amount.
    """

    surge: bool = True
    drain_timeout: int | None = None
    labels: tuple[str, ...] = ()
    boot_seconds: int = BOOT_SECONDS
    allocatable: tuple[tuple[str, int], ...] = ()

    def sentence(self) -> str:
        return f"a user replaces node {self.node}{_describe_settings(self)}"


@frozen
class UpgradeNodes(Action):
    """A user has all nodes replaced, in the order in which they joined.

    The hosts of the control plane belong to no pool, and are left out.

    - ``surge``, ``drain_timeout``, ``labels``, ``boot_seconds``, ``allocatable``: as in
      ``ReplaceNode``.
    - ``at_once``: how many are replaced at a time.
    """

    surge: bool = True
    drain_timeout: int | None = None
    labels: tuple[str, ...] = ()
    boot_seconds: int = BOOT_SECONDS
    at_once: int = 1
    allocatable: tuple[tuple[str, int], ...] = ()

    def sentence(self) -> str:
        return f"a user upgrades all nodes, {self.at_once} at a time{_describe_settings(self)}"


@frozen
class DeleteNode(OfNode):
    """A user has a node drained, shut down and deleted.

    ``drain_timeout``: the seconds after which it is deleted anyway; 0 for no drain, None for never.
    """

    drain_timeout: int | None = None

    def sentence(self) -> str:
        return f"a user removes node {self.node} from its pool{_describe_settings(self)}"


@frozen
class AdvanceNodeOperation(OfNode):
    """The node pool takes the next ``stage`` of a node's replacement or deletion."""

    stage: str

    def sentence(self) -> str:
        return _STAGE_SENTENCES.get(self.stage, "the node pool works on node {}").format(self.node)


PoolRequest = ReplaceNode | UpgradeNodes | DeleteNode

_REQUESTS = (ReplaceNode, UpgradeNodes, DeleteNode)


def _describe_settings(request: PoolRequest) -> str:
    timeout = request.drain_timeout
    settings = []
    if timeout is not None:
        settings.append(f"drain timeout {timeout} s" if timeout else "no drain")
    if not isinstance(request, DeleteNode):
        settings += ["with surge" if request.surge else "without surge", *request.labels]
        settings += (f"{k} {format_resource_quantity(k, v)}" for k, v in request.allocatable)
    return f" ({', '.join(settings)})" if settings else ""


def nodes_without_operation(plane: ControlPlane) -> list[NodeName]:
    """Return the nodes whose machines exist, and are not about to be replaced or deleted."""
    busy = {each.node for each in plane.node_operations}
    return [name for name in plane.nodes if not plane.machines[name].gone and name not in busy]


def _nodes_to_upgrade(plane: ControlPlane) -> list[NodeName]:
    hosts = {each.name for each in all_hosts(plane)}
    return [name for name in nodes_without_operation(plane) if name not in hosts]


def reserved_node_names(plane: ControlPlane) -> set[str]:
    """Return the names of all nodes that have existed or may join."""
    coming = (each.replacement for each in plane.node_operations if each.replacement)
    return {*plane.nodes, *(each.metadata.name for each in (*plane.config.spare_nodes, *coming))}


@within_operation_budget
def _why_not_request(plane: ControlPlane, request: PoolRequest) -> str | None:
    available = nodes_without_operation(plane)
    if isinstance(request, UpgradeNodes):
        if plane.node_operations:
            return "another node operation is in progress"
        return None if _nodes_to_upgrade(plane) else "the cluster has no nodes"
    return None if request.node in available else "the node is gone, or is already being removed"


def _plan(plane: ControlPlane, request: PoolRequest) -> Iterator[NodeOperation]:
    removing = _REMOVING[1:] if request.drain_timeout == 0 else _REMOVING
    if isinstance(request, DeleteNode):
        yield NodeOperation(request.node, removing, drain_timeout=request.drain_timeout)
        return
    names, at_once = (
        (_nodes_to_upgrade(plane), request.at_once)
        if isinstance(request, UpgradeNodes)
        else ([request.node], 1)
    )
    taken = reserved_node_names(plane)
    for index, name in enumerate(names):
        taken.add(new_name := unused_copy_name(name, taken.__contains__))
        copy = with_allocatable(
            clone_node(plane.machines[name].node, new_name), request.allocatable
        )
        yield NodeOperation(
            name,
            (*_ADDING, *removing) if request.surge else (*removing, *_ADDING),
            with_label_changes(copy, request.labels),
            names[index - at_once] if index >= at_once else None,
            request.drain_timeout,
            request.boot_seconds,
        )


def _start_operations(plane: ControlPlane, request: PoolRequest) -> Transition[ControlPlane]:
    return Transition(
        evolve(
            plane,
            node_operations=(*plane.node_operations, *_plan(plane, request)),
            user_operations_left=plane.user_operations_left - 1,
        )
    )


def _due_stage(plane: ControlPlane, operation: NodeOperation) -> str | None:
    """Return the stage that the operation can take now, or None if it has to wait."""
    if any(each.node == operation.after for each in plane.node_operations):
        return None
    stage = operation.stages[0]
    is_due = operation.due is not None and plane.clock >= operation.due
    if stage in ("join", REGISTER, RECLAIM) and not is_due:
        return None
    if stage in ("boot", "join", REGISTER):
        return stage
    if plane.cache_for(KUBECTL) is None:
        return None
    if stage in ("ready", NEW_NODE_READY):
        assert operation.replacement is not None
        new = plane.object(Node.kind, operation.replacement.metadata.name)
        return stage if new is not None and new.status.ready == "True" else None
    node = plane.object(Node.kind, operation.node)
    if stage in ("drain", SHUT_DOWN, RECLAIM) or node is None or operation.drain_timeout == 0:
        return stage
    if is_draining(plane, operation.node):
        return "time out" if is_due else None
    if not node.spec.unschedulable:
        return "abandon"
    return None if _has_unreported_unmount(plane, node) and not is_due else stage


def _has_unreported_unmount(plane: ControlPlane, node: Node) -> bool:
    """Return whether a Ready node is about to report that it has unmounted a volume.

    A Node that is deleted before that report would hold the volume for six minutes.
    """
    mounted = (each.volumes for each in plane.machines[node.metadata.name].pods.values())
    return node.status.ready == "True" and bool(set(volumes_in_use_on(node)).difference(*mounted))


def due_node_operation_steps(plane: ControlPlane) -> tuple[Action, ...]:
    """Return the steps that the node pool can take now."""
    return tuple(
        AdvanceNodeOperation(each.node, stage)
        for each in plane.node_operations
        if (stage := _due_stage(plane, each))
    )


def _why_not_advance(plane: ControlPlane, action: AdvanceNodeOperation) -> str | None:
    return None if action in due_node_operation_steps(plane) else "that stage is not due"


def _advance(
    registry: ControllerRegistry, plane: ControlPlane, action: AdvanceNodeOperation
) -> Transition[ControlPlane]:
    name = action.node
    stage = action.stage
    if stage == "abandon":
        return Transition(evolve(plane, node_operations=_without_chain(plane, name)))
    operation = next(each for each in plane.node_operations if each.node == name)
    timeout = operation.drain_timeout
    wait = {"boot": operation.boot_seconds, "drain": timeout, SHUT_DOWN: timeout}.get(stage)
    advanced = evolve(
        operation, stages=operation.stages[1:], due=None if wait is None else plane.clock + wait
    )
    operations = (advanced if each is operation else each for each in plane.node_operations)
    plane = evolve(plane, node_operations=tuple(each for each in operations if each.stages))
    if stage in ("join", REGISTER):
        assert operation.replacement is not None
        return Transition(add_node(plane, registry, operation.replacement))
    # The request has paid for the kubectl operations of its stages.
    prepaid = evolve(plane, user_operations_left=plane.user_operations_left + 1)
    if stage == "drain" and not is_draining(plane, name):
        key = DrainKey(name)
        return start_user_operation(registry, prepaid, KubectlOperation(start_drain, (key,), key))
    if stage == SHUT_DOWN and plane.config.graceful_node_shutdown:
        # The cordon stands for the condition Ready=False, which keeps new pods away.
        cordon = KubectlOperation(terminate_pods, (name, ()), name)
        return start_user_operation(registry, _begin_shutdown(prepaid, name), cordon)
    if stage == SHUT_DOWN:
        pods = (e for e in plane.objects(Pod) if e.spec.node_name == name and is_drainable(e))
        arguments = name, tuple((key_of(each), each.metadata.uid) for each in pods)
        shutdown = KubectlOperation(terminate_pods, arguments, name)
        return start_user_operation(registry, prepaid, shutdown)
    if stage in ("delete", "time out", RECLAIM) and not plane.machines[name].gone:
        # Pods that remain on a deleted node are the first work of the pod garbage collector.
        prepaid = start_optional_controller(prepaid, registry, POD_GARBAGE_COLLECTOR.name)
        return decommission_node(registry, prepaid, SwitchOff(name))
    return Transition(plane)


def _begin_shutdown(plane: ControlPlane, node: NodeName) -> ControlPlane:
    """Begin a machine's shutdown, and have its kubelet sync each pod."""
    machine = evolve(plane.machines[node], shutdown_since=plane.node_time(node))
    plane = with_machine(plane, machine)
    for sandbox in machine.pods.values():
        plane = with_sandbox(plane, node, sandbox)
    return plane


def _without_chain(plane: ControlPlane, node: NodeName) -> tuple[NodeOperation, ...]:
    """Return the operations, except that of a node and all that wait for it."""
    dropped = {node}
    for each in plane.node_operations:
        if each.after in dropped:
            dropped.add(each.node)
    return tuple(each for each in plane.node_operations if each.node not in dropped)


def _has_automatic_operations(plane: ControlPlane) -> bool:
    may_reclaim = plane.config.faults.get(RECLAIM_SPOT_NODES)
    return bool(plane.config.node_pools or may_reclaim or plane.faults.position(RECLAIM_SPOT_NODES))


def _may_have_operations(plane: ControlPlane) -> bool:
    return _has_automatic_operations(plane) or any(is_operation_named(plane, e) for e in _REQUESTS)


def _stage_choices(plane: ControlPlane) -> tuple[Sequence[str], Sequence[str]]:
    """Return the nodes and the stages to choose from. Booting nodes are last, as once joined."""
    booting = (each.node for each in plane.node_operations if each.stages[0] == REGISTER)
    has_all = _has_automatic_operations(plane)
    stages = (each for each in _STAGE_SENTENCES if has_all or each not in AUTOMATIC_STAGES)
    return (*plane.nodes, *booting), tuple(stages)


def node_pool_rules(cast: ControllerRegistry) -> tuple[Rule[ControlPlane], ...]:
    """Return the rules that start node operations, and the one that advances them."""
    settings = ((True,), (None,), ((),), (BOOT_SECONDS,))

    def domains_of(action: type[Action], plane: ControlPlane) -> tuple[Sequence[Any], ...]:
        if action is UpgradeNodes:
            return (*settings, (1,), ((),))
        return (plane.nodes, *settings, ((),)) if action is ReplaceNode else (plane.nodes, (None,))

    return (
        *(
            Rule(
                action,
                _start_operations,
                partial(domains_of, action),
                _why_not_request,
                weight=2,
                allowed=partial(is_operation_named, action=action),
            )
            for action in _REQUESTS
        ),
        Rule(
            AdvanceNodeOperation,
            partial(_advance, cast),
            _stage_choices,
            _why_not_advance,
            candidates=due_node_operation_steps,
            allowed=_may_have_operations,
        ),
    )
