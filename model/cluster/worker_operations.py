"""The user operations on the power of a worker node: reboot, shut down and power on.

As in ``host_operations.py``, no driver generates them, and no repair undoes them. A worker stops as
in a power loss. None of them touches the Node object, which stays Ready until the node lifecycle
controller misses its heartbeats.
"""

from __future__ import annotations

from functools import partial

from wavetank.model.cluster.cluster import ClusterTransition, ControlPlane
from wavetank.model.cluster.controller_registry import ControllerRegistry
from wavetank.model.cluster.failures import power_off_node
from wavetank.model.cluster.hosts import all_hosts
from wavetank.model.cluster.infrastructure import BOOTING, SHUT_DOWN, PlannedStop
from wavetank.model.cluster.processes import with_machine
from wavetank.model.cluster.subjects import OfNode
from wavetank.model.cluster.users import is_operation_named, within_operation_budget
from wavetank.model.cluster.worker_status import end_due_worker_boots, why_worker_is_down
from wavetank.model.evolve import evolve
from wavetank.model.interface import Rule, Transition
from wavetank.model.semantic_types import NodeName
from wavetank.model.values import frozen


@frozen
class WorkerOperation(OfNode):
    """An operation of a user on the power of one worker."""

    CEDES_NAME = True

    def why_not(self, plane: ControlPlane) -> str | None:
        """Return why the operation fails, or None. It cannot repair a node that has failed."""
        if self.node not in plane.machines or any(e.name == self.node for e in all_hosts(plane)):
            return "the cluster has no such worker"
        return None if self.node in plane.worker_stops else why_worker_is_down(plane, self.node)

    def perform(self, registry: ControllerRegistry, plane: ControlPlane) -> ClusterTransition:
        """Return the effect of the operation."""
        raise NotImplementedError


@frozen
class ShutDownWorker(WorkerOperation):
    """A worker stops, and stays off until a user powers it on."""

    def sentence(self) -> str:
        return f"a user shuts down node {self.node}"

    def perform(self, registry: ControllerRegistry, plane: ControlPlane) -> ClusterTransition:
        stops = plane.worker_stops.set(self.node, PlannedStop(SHUT_DOWN, plane.clock))
        # The invariants excuse what they would excuse after a crash.
        faults = plane.faults.with_indirect("crash node", 1)
        off = power_off_node(registry, plane, self.node, "a user stopped the node")
        return Transition(evolve(off.state, worker_stops=stops, faults=faults), off.observed)


@frozen
class PowerOnWorker(WorkerOperation):
    """A worker that a user has shut down begins to boot. On any other, this has no effect."""

    def sentence(self) -> str:
        return f"a user powers on node {self.node}"

    def perform(self, registry: ControllerRegistry, plane: ControlPlane) -> ClusterTransition:
        return Transition(plane) if plane.has_power(self.node) else _begin_boot(plane, self.node)


@frozen
class RebootWorker(WorkerOperation):
    """A worker stops, and begins to boot."""

    def sentence(self) -> str:
        return f"a user reboots node {self.node}"

    def why_not(self, plane: ControlPlane) -> str | None:
        if reason := super().why_not(plane):
            return reason
        return None if plane.has_power(self.node) else why_worker_is_down(plane, self.node)

    def perform(self, registry: ControllerRegistry, plane: ControlPlane) -> ClusterTransition:
        stopped = ShutDownWorker(self.node).perform(registry, plane)
        return _begin_boot(stopped.state, self.node).preceded_by(*stopped.observed)


WORKER_STOPS = (RebootWorker, ShutDownWorker)
"""The operations that end a worker's containers."""


def _begin_boot(plane: ControlPlane, node: NodeName) -> ClusterTransition:
    machine = plane.machines[node]
    plane = with_machine(plane, evolve(machine, boots=machine.boots + 1))
    ends = plane.clock + plane.config.boot_seconds_of(node)
    boot = evolve(plane.worker_stops[node], phase=BOOTING, boot_ends=ends)
    return end_due_worker_boots(evolve(plane, worker_stops=plane.worker_stops.set(node, boot)))


def worker_operation_rules(registry: ControllerRegistry) -> tuple[Rule[ControlPlane], ...]:
    """Return the rules of these operations."""

    def perform(plane: ControlPlane, operation: WorkerOperation) -> ClusterTransition:
        left = plane.user_operations_left - 1
        return operation.perform(registry, evolve(plane, user_operations_left=left))

    return tuple(
        Rule(
            action,
            perform,
            lambda plane: ((),),
            within_operation_budget(lambda plane, operation: operation.why_not(plane)),
            weight=0,
            allowed=partial(is_operation_named, action=action),
        )
        for action in (ShutDownWorker, PowerOnWorker, RebootWorker)
    )
