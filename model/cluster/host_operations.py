"""The user operations on a control plane's hosts: add, reboot, shut down, power on and remove.

No driver generates them: their domains are empty, and only a test decides what is done. They are
not faults, so no repair undoes them. A host stops as in a power loss, and nothing runs on it until
``KubeConfig.host_boot_seconds`` after it is powered on.

As in the phases of ``kubeadm join`` and ``kubeadm reset``, the host's etcd member is a separate
matter: ``etcdctl.py`` adds and removes it.
"""

from __future__ import annotations

from functools import partial

from wavetank.model.apiserver.api_server import ApiServer
from wavetank.model.cluster.cluster import KUBECTL, ClusterTransition, ControlPlane
from wavetank.model.cluster.controller_registry import ControllerRegistry
from wavetank.model.cluster.etcd_endpoints import etcd_members
from wavetank.model.cluster.etcdctl import allows_etcd_operation, spend_user_operation
from wavetank.model.cluster.failures import power_off_node
from wavetank.model.cluster.host_faults import OfHost
from wavetank.model.cluster.host_outages import (
    apply_outages_to_etcd,
    end_due_boots,
    end_outage,
    stop_host_components,
)
from wavetank.model.cluster.hosts import (
    all_hosts,
    balanced_servers,
    has_outage,
    infrastructure_of,
    is_removed,
    planned_stop_of,
    topology_of,
    with_infrastructure,
)
from wavetank.model.cluster.infrastructure import (
    BOOTING,
    POWER_LOSS,
    REMOVED,
    SHUT_DOWN,
    JoinedHost,
    PlannedStop,
)
from wavetank.model.cluster.initial_state import add_standby_replicas, start_optional_controller
from wavetank.model.cluster.rare_user_operations import SwitchOff, decommission_node
from wavetank.model.cluster.servers import move_process
from wavetank.model.cluster.users import within_operation_budget
from wavetank.model.controllers.pod_gc import POD_GARBAGE_COLLECTOR
from wavetank.model.evolve import evolve
from wavetank.model.interface import Rule, Transition
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen


@frozen
class HostOperation(OfHost):
    """An operation of a user on one host."""

    def why_not(self, plane: ControlPlane) -> str | None:
        """Return why the operation fails, or None."""
        if all(each.name != self.host for each in all_hosts(plane)):
            return "the control plane has no such host"
        return f"host {self.host} is removed" if is_removed(plane, self.host) else None

    def perform(self, registry: ControllerRegistry, plane: ControlPlane) -> ClusterTransition:
        """Return the effect of the operation."""
        raise NotImplementedError


@frozen
class AddHost(HostOperation):
    """A new host begins to boot. It has no etcd member. It may take the name of a removed host.

    - ``zone``: its availability zone.
    - ``is_etcd_host``: it is a host of an external etcd, and has no API server and no controllers.
    """

    zone: str = ""
    is_etcd_host: bool = False

    def sentence(self) -> str:
        return f"a user adds host {self.host}{self.zone and f' in {self.zone}'}"

    def why_not(self, plane: ControlPlane) -> str | None:
        topology = topology_of(plane)
        if not (topology.etcd_hosts if self.is_etcd_host else topology.hosts):
            return "the control plane has no hosts of that kind"
        if self.host in plane.machines:
            return f"node {self.host} already exists"
        is_known = any(each.name == self.host for each in all_hosts(plane))
        if is_known and not is_removed(plane, self.host):
            return f"host {self.host} already exists"
        return None

    def perform(self, registry: ControllerRegistry, plane: ControlPlane) -> ClusterTransition:
        if is_removed(plane, self.host):
            return Transition(_begin_boot(plane, self.host))
        server = "" if self.is_etcd_host else f"api-{len(plane.servers) + 1}"
        infrastructure = infrastructure_of(plane)
        joined = (*infrastructure.joined, JoinedHost(self.host, self.zone, server))
        plane = _with_phase(with_infrastructure(plane, joined=joined), self.host, SHUT_DOWN)
        if server:
            # The balancer sends nothing to an API server before it has passed its health checks.
            dropped = tuple(sorted((*infrastructure.dropped, server)))
            plane = with_infrastructure(plane, dropped=dropped)
            # It chooses its member when it starts.
            plane = plane.with_api_server(ApiServer(server, member=MemberId(1)))
            plane = add_standby_replicas(plane, registry)
        return Transition(_begin_boot(plane, self.host))


@frozen
class ShutDownHost(HostOperation):
    """A host stops, and stays off until a user powers it on."""

    def sentence(self) -> str:
        return f"a user shuts down host {self.host}"

    def perform(self, registry: ControllerRegistry, plane: ControlPlane) -> ClusterTransition:
        return _stop(registry, plane, self.host, SHUT_DOWN)


@frozen
class PowerOnHost(HostOperation):
    """A host that a user has shut down begins to boot. On any other, this has no effect."""

    def sentence(self) -> str:
        return f"a user powers on host {self.host}"

    def why_not(self, plane: ControlPlane) -> str | None:
        has_failed = has_outage(plane, POWER_LOSS, self.host)
        return super().why_not(plane) or (f"host {self.host} has no power" if has_failed else None)

    def perform(self, registry: ControllerRegistry, plane: ControlPlane) -> ClusterTransition:
        stop = planned_stop_of(plane, self.host)
        is_shut_down = stop is not None and stop.phase == SHUT_DOWN
        return Transition(_begin_boot(plane, self.host) if is_shut_down else plane)


@frozen
class RebootHost(HostOperation):
    """A host stops, and begins to boot."""

    def sentence(self) -> str:
        return f"a user reboots host {self.host}"

    def why_not(self, plane: ControlPlane) -> str | None:
        if reason := super().why_not(plane):
            return reason
        return None if plane.has_power(self.host) else f"host {self.host} has no power"

    def perform(self, registry: ControllerRegistry, plane: ControlPlane) -> ClusterTransition:
        stopped = _stop(registry, plane, self.host, SHUT_DOWN)
        return Transition(_begin_boot(stopped.state, self.host), stopped.observed)


@frozen
class RemoveHost(HostOperation):
    """A host is deleted with its disk, and with its Node if it is one. etcd keeps its member."""

    def sentence(self) -> str:
        return f"a user removes host {self.host}"

    def perform(self, registry: ControllerRegistry, plane: ControlPlane) -> ClusterTransition:
        members = (*etcd_members(plane), *plane.store.membership.removed)
        erased = {each for each in members if plane.host_of(each) == self.host}
        erased.update(infrastructure_of(plane).erased_members)
        plane = with_infrastructure(plane, erased_members=tuple(sorted(erased)))
        stopped = _stop(registry, plane, self.host, REMOVED)
        plane = stopped.state
        for kind, target in infrastructure_of(plane).outages:
            if target == self.host:
                plane = end_outage(plane, kind, target)
        if self.host not in plane.machines:
            return Transition(plane, stopped.observed)
        plane = start_optional_controller(plane, registry, POD_GARBAGE_COLLECTOR.name)
        running = [
            name for name in balanced_servers(plane) if plane.servers[name].cache is not None
        ]
        if running and plane.connections[KUBECTL] not in running:
            # This stands for the retries of the cloud provider that deletes the Node.
            plane = move_process(registry, plane, KUBECTL, running[0])
        # The removal has paid for the deletion of the Node.
        prepaid = evolve(plane, user_operations_left=plane.user_operations_left + 1)
        deleted = decommission_node(registry, prepaid, SwitchOff(self.host))
        return deleted.preceded_by(*stopped.observed)


def _with_phase(plane: ControlPlane, host: str, phase: str) -> ControlPlane:
    since = infrastructure_of(plane).outages.get((POWER_LOSS, host), plane.clock)
    if earlier := planned_stop_of(plane, host):
        since = earlier.since
    ends = plane.clock + plane.config.boot_seconds_of(host) if phase == BOOTING else None
    stops = infrastructure_of(plane).planned_stops.set(host, PlannedStop(phase, since, ends))
    return apply_outages_to_etcd(with_infrastructure(plane, planned_stops=stops))


def _begin_boot(plane: ControlPlane, host: str) -> ControlPlane:
    return end_due_boots(_with_phase(plane, host, BOOTING)).state


def _stop(
    registry: ControllerRegistry, plane: ControlPlane, host: str, phase: str
) -> ClusterTransition:
    """Stop everything on a host. The invariants excuse what they would excuse after crashes."""
    faults = plane.faults.with_indirect("crash process", 1).with_indirect("crash api server", 1)
    stopped = stop_host_components(registry, _with_phase(plane, host, phase), host)
    if host not in plane.machines:
        return Transition(evolve(stopped.state, faults=faults), stopped.observed)
    plane = evolve(stopped.state, faults=faults.with_indirect("crash node", 1))
    node_off = power_off_node(registry, plane, host, "a user stopped the node")
    return node_off.preceded_by(*stopped.observed)


def host_operation_rules(cast: ControllerRegistry) -> tuple[Rule[ControlPlane], ...]:
    """Return the rules of these operations."""

    def no_choices(fields: int, plane: ControlPlane) -> tuple[tuple[()], ...]:
        return ((),) * fields

    return tuple(
        Rule(
            action,
            lambda plane, operation: operation.perform(cast, spend_user_operation(plane)),
            partial(no_choices, 3 if action is AddHost else 1),
            within_operation_budget(lambda plane, operation: operation.why_not(plane)),
            weight=0,
            allowed=allows_etcd_operation(action),
        )
        for action in (AddHost, ShutDownHost, PowerOnHost, RebootHost, RemoveHost)
    )
