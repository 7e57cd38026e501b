"""The placements of a control plane's leaders: who leads etcd, and who holds the Leases.

A real control plane has a past, so either can be any host. Placements that differ only in hosts
which a test cannot distinguish count as one.

Three stacked hosts that look alike have two placements: both roles on one host, or on two. They
have nine if the test may name a host, or allows a custom fault. Hosts also differ by the zone that
a test may lose, and by being Nodes.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from functools import cached_property
from itertools import product
from typing import Any

from attrs import evolve, frozen

from wavetank.core.output.brief import detail
from wavetank.core.variants.restrictions import cluster_config, with_cluster_config
from wavetank.model.cluster.control_plane_config import ControlPlaneConfig, Host
from wavetank.model.frozen_map import FrozenMap

ETCD_LEADER = "etcd_leader"
LEASE_HOLDER = "lease_holder"
"""The roles. Each is a field of ``ControlPlaneConfig``."""

ROLE_TITLES = {ETCD_LEADER: "etcd's leader", LEASE_HOLDER: "the Leases"}

_VERBS = {ETCD_LEADER: "leads etcd", LEASE_HOLDER: "holds the Leases"}

Leaders = FrozenMap[str, str]
"""The name of a host for each of some roles."""


@frozen(slots=False)
class LeaderSpace:
    """The possible leaders of a ``topology``, and what a test can observe of its hosts.

    - ``roles``: those that may be varied. One that the topology declares never is.
    - ``named``: the hosts that differ from all others.
    - ``loses_zones``: whether hosts can fail together, by zone.
    - ``names_zones``: whether two zones with as many hosts differ too, for example by their pods.
    """

    topology: ControlPlaneConfig = ControlPlaneConfig()
    roles: tuple[str, ...] = ()
    named: frozenset[str] = frozenset()
    loses_zones: bool = False
    names_zones: bool = False

    @cached_property
    def _candidates(self) -> dict[str, list[Host]]:
        """The hosts for each role that has a choice. Their order is that of the names and zones.

        The order of the option remains only among hosts that are symmetric.
        """

        def sort_key(host: Host) -> tuple[str, str]:
            name = host.name if host.name in self.named else ""
            return name, host.zone if self.loses_zones else ""

        return {
            role: sorted(hosts, key=sort_key)
            for role, hosts in _hosts_by_role(self.topology).items()
            if len(hosts) > 1
        }

    @cached_property
    def usual(self) -> Leaders:
        """The leaders under the luckiest assumptions."""
        candidates = self._candidates.items()
        return FrozenMap({k: getattr(self.topology, k) or v[0].name for k, v in candidates})

    @cached_property
    def varied(self) -> list[str]:
        """The roles that the search gives to each distinct host."""
        free = (role for role in self._candidates if not getattr(self.topology, role))
        return [role for role in free if role in self.roles]

    @cached_property
    def others(self) -> list[Leaders]:
        """The other distinct placements, each with the roles in which it differs from the usual."""
        distinct: dict[Hashable, Leaders] = {}
        for placement in self._placements():
            moved = {k: v.name for k, v in placement.items() if v.name != self.usual[k]}
            distinct.setdefault(self._signature(placement), FrozenMap(moved))
        return [each for each in distinct.values() if each]

    def _placements(self) -> Iterator[dict[str, Host]]:
        """Yield all, so that the first few give each host both roles, and then each one alone."""
        choices = {
            role: [each for each in hosts if role in self.varied or each.name == self.usual[role]]
            for role, hosts in self._candidates.items()
            if role in self.roles
        }
        most = max(map(len, choices.values()), default=0)
        for shift, turn in product(range(most), repeat=2):
            yield {
                role: hosts[(turn + number * shift) % len(hosts)]
                for number, (role, hosts) in enumerate(choices.items())
            }

    def _signature(self, placement: dict[str, Host]) -> Hashable:
        """Return what a test can observe of a placement."""
        hosts = list(placement.values())
        zones = [each.zone for each in hosts] if self.loses_zones else []
        return (
            len(set(hosts)),
            len(set(zones)),
            tuple(each.name if each.name in self.named else "" for each in hosts),
            tuple(zones if self.names_zones else map(self._hosts_in, zones)),
        )

    def _hosts_in(self, zone: str) -> tuple[int, ...]:
        groups = _hosts_by_role(self.topology).values()
        return tuple(sum(each.zone == zone for each in hosts) for hosts in groups)

    def apply(self, config: Any, leaders: Leaders) -> Any:
        """Return the configuration with these leaders, and with the usual ones in the other roles.

        A host that no longer exists is ignored. The first host needs no field, so a run that starts
        there has the digests of a configuration without one.
        """
        changes: dict[str, Any] = {}
        for role, usual in self.usual.items():
            names = [each.name for each in _hosts_by_role(self.topology)[role]]
            name = leaders[role] if leaders.get(role) in names else usual
            changes[role] = name if name != names[0] or getattr(self.topology, role) else ""
        cluster = cluster_config(config)
        if cluster is None or cluster.control_plane is None or not changes:
            return config
        return with_cluster_config(config, control_plane=evolve(cluster.control_plane, **changes))

    def describe_assumed(self) -> Iterator[str]:
        """Yield what a pass assumes about the leaders."""
        if fixed := {role: host for role, host in self.usual.items() if role not in self.varied}:
            text = describe_leaders(FrozenMap(fixed))
            yield detail(text) if self.varied else text
        if self.varied and not self.others:
            yield detail(
                f"one placement of {self.title} stands for all, because the hosts are symmetric"
            )

    @property
    def title(self) -> str:
        """What is varied, such as ``etcd's leader and the Leases``."""
        return " and ".join(ROLE_TITLES[role] for role in self.varied)


def _hosts_by_role(topology: ControlPlaneConfig) -> dict[str, tuple[Host, ...]]:
    return {ETCD_LEADER: topology.member_hosts, LEASE_HOLDER: topology.hosts}


def describe_leaders(leaders: Leaders) -> str:
    """Return a phrase such as ``cp2 leads etcd and holds the Leases at the start``."""
    phrases = [f"{host} {_VERBS[role]}" for role, host in leaders.items()]
    if len(set(leaders.values())) < len(leaders):
        phrases[-1] = _VERBS[LEASE_HOLDER]
    return f"{' and '.join(phrases)} at the start"
