"""The loss of an availability zone: all its nodes lose power in one step."""

from __future__ import annotations

from functools import partial

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import ControllerRegistry
from wavetank.model.cluster.failures import power_off_node
from wavetank.model.cluster.host_outages import begin_outage, power_off_host
from wavetank.model.cluster.hosts import all_hosts, has_outage, is_removed
from wavetank.model.cluster.infrastructure import POWER_LOSS
from wavetank.model.cluster.node_copies import zone_of
from wavetank.model.fault_impact import Impact
from wavetank.model.faults import fault_rule
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.semantic_types import NodeName
from wavetank.model.values import frozen


@frozen
class LoseZone(Action):
    """All nodes of a zone lose power, and so do the hosts that the control plane has there.

    ``zone``: the value of their label ``topology.kubernetes.io/zone``.
    """

    affects = Impact("zone", stops=True, counts_as="crash node", is_opt_in=True)

    zone: str

    def sentence(self) -> str:
        return f"all nodes in zone {self.zone} lose power"


def _running_hosts(plane: ControlPlane, zone: str) -> list[str]:
    """Return the zone's hosts that have power, or that a user could power on."""
    names = (host.name for host in all_hosts(plane) if host.zone == zone)
    return [e for e in names if not has_outage(plane, POWER_LOSS, e) and not is_removed(plane, e)]


def _zone_choices(plane: ControlPlane) -> tuple[tuple[str, ...]]:
    zones = [host.zone for host in all_hosts(plane)]
    zones += [zone_of(plane.machines[name].node) for name in plane.nodes]
    return (tuple(dict.fromkeys(filter(None, zones))),)


def _running_nodes(plane: ControlPlane, zone: str) -> list[NodeName]:
    """Return the zone's nodes that are booting, or whose kubelet or pods are running."""
    return [
        name
        for name in plane.nodes
        if zone_of(plane.machines[name].node) == zone
        and (
            plane.processes[kubelet_process_name(name)].up
            or plane.machines[name].pods
            or plane.is_worker_booting(name)
        )
    ]


def _why_not_lose_zone(plane: ControlPlane, action: LoseZone) -> str | None:
    is_running = _running_nodes(plane, action.zone) or _running_hosts(plane, action.zone)
    return None if is_running else "no node of the zone is running"


def _lose_zone(
    registry: ControllerRegistry, plane: ControlPlane, action: LoseZone
) -> Transition[ControlPlane]:
    done = Transition(plane)
    for name in _running_nodes(plane, action.zone):
        done = power_off_node(registry, done.state, name, "the node's zone lost power").preceded_by(
            *done.observed
        )
    for name in _running_hosts(done.state, action.zone):
        if done.state.has_power(name):
            done = power_off_host(registry, done.state, name).preceded_by(*done.observed)
        else:
            done = Transition(begin_outage(done.state, POWER_LOSS, name), done.observed)
    return done


def zone_loss_rule(cast: ControllerRegistry) -> Rule[ControlPlane]:
    """Return the rule of the fault ``lose_zone``."""
    return fault_rule(
        "lose_zone", LoseZone, partial(_lose_zone, cast), _zone_choices, _why_not_lose_zone
    )
