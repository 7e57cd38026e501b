"""Decides what a machine's verdict can depend on: the pods, the Leases, hosts and their boots.

It reads which of wavetank's attributes and functions the user's code uses. The names that the user
has chosen do not count. In doubt, everything matters.
"""

from __future__ import annotations

import re
from typing import Any

from wavetank.core.extensions import user_invariants_for
from wavetank.core.traces.objects_read import CONTROLLERS_RECONCILE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.control_plane_config import ControlPlaneConfig
from wavetank.model.interface import Model
from wavetank.search.assumptions.leaders import ETCD_LEADER, LEASE_HOLDER, LeaderSpace
from wavetank.stateful.options.definitions import definitions_of
from wavetank.stateful.support.side_effects import SharedState
from wavetank.stateful.support.user_source import is_library_class

_POD_NAMES = (
    "pod|endpoints|object|requests|machine|^store$|kubectl|converge|claim|^take$"
    "|^workers$|stale_containers"
)
"""Parts of the names by which code can read pods, or wait for them."""

_HOST_NAMES = (
    "host|etcd|member|leader|lease|server|process|plane|infrastructure|power|api_client|inject"
    "|^take$"
)
"""Parts of the names by which code can single out a host, or something that runs on one."""

_LEASE_NAMES = "controller|lease|process|inject"
"""Parts of the names by which code can depend on who holds the Leases."""

_WRITE_NAMES = "revision|db_size|^asdict$|^astuple$|attrgetter"
"""Parts of the names by which code can read from etcdctl's answers how much was written."""


class Relevance:
    """What matters to the claims and the rules of a ``machine`` class, in a ``cluster``."""

    def __init__(self, machine: Any, model: Model[Any], cluster: KubeConfig) -> None:
        self._definitions = definitions_of(machine)
        self._cluster = cluster
        self._declared = user_invariants_for(model)
        self._code = SharedState(machine, self._declared)
        entries = (ControlPlane, *filter(is_library_class, machine.__mro__))
        chosen = self._code.defined_names.difference(*map(dir, entries))
        # A declared invariant may be given the state of Raft or etcd, which has other attributes.
        self._names = self._code.names if self._declared else self._code.names - chosen

    def _uses(self, pattern: str) -> bool:
        matches = re.compile(f"{pattern}|getattr", re.IGNORECASE).search
        return bool(self._code.obstacle) or any(map(matches, self._names))

    @property
    def has_pods(self) -> bool:
        """Whether the durations of containers or the nodes of pods can change the verdict."""
        own = self._definitions
        if self._declared or not 0 < len(own.control_plane_claims) == len(own.invariants):
            return True
        cluster = self._cluster
        objects = (*cluster.objects, *cluster.edits, *(cluster.running or ()))
        if any(each.kind.endswith("WebhookConfiguration") for each in objects):
            return True
        # A state has ``get``, but so have etcdctl and a dict.
        may_get_objects = self._uses("^get$") and self._uses("^state$|^run_until$")
        return own.has_assertions and (may_get_objects or self._uses(_POD_NAMES))

    @property
    def has_etcd_clients(self) -> bool:
        """Whether it can change the verdict which controllers and kubelets write to etcd."""
        topology = self._cluster.control_plane
        claims = {each.function for each in self._definitions.control_plane_claims}
        if self.has_pods or CONTROLLERS_RECONCILE in claims or topology is None:
            return True
        return not topology.hosts or bool(topology.quota) or self._uses(_WRITE_NAMES)

    @property
    def boots_hosts(self) -> bool:
        """Whether the code names ``hosts`` and a method that boots one. In doubt, a boot warns."""
        topology = self._cluster.control_plane or ControlPlaneConfig()
        if not topology.all_hosts or not self._definitions.has_assertions:
            return False
        names = self._code.names
        return "hosts" in names and any(each in names for each in ("add", "reboot", "power_on"))

    @property
    def boots_workers(self) -> bool:
        """Whether the code names ``workers`` and a method that boots one."""
        names = self._code.names
        return "workers" in names and ("reboot" in names or "power_on" in names)

    def leader_space(self, *, loses_zones: bool, has_custom_faults: bool = False) -> LeaderSpace:
        """Return the leaders that are worth trying. A custom fault may hit only certain hosts."""
        topology = self._cluster.control_plane or ControlPlaneConfig()
        claims = {each.function for each in self._definitions.control_plane_claims}
        has_leases = self.has_pods or CONTROLLERS_RECONCILE in claims or self._uses(_LEASE_NAMES)
        named = {each.name for each in topology.all_hosts}
        if not (has_custom_faults or self._uses(_HOST_NAMES)):
            nodes = named & {each.metadata.name for each in self._cluster.nodes}
            # The faults of nodes hit only the hosts that are Nodes.
            named = nodes if self.has_pods or nodes != named else set()
        named |= topology.hosts_of_routes
        roles = (ETCD_LEADER, LEASE_HOLDER) if has_leases else (ETCD_LEADER,)
        return LeaderSpace(topology, roles, frozenset(named), loses_zones, self.has_pods)
