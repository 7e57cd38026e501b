"""The state of a control plane's hosts and of its balancer.

Only a configuration with a ``control_plane`` has this state. In any other, no time passes in etcd
or in a request: each election, timeout and reconnection is a free choice of the driver.
"""

from __future__ import annotations

from wavetank.model.cluster.control_plane_config import Host
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.containers import BackOff
from wavetank.model.semantic_types import MemberId, Moment, ProcessName
from wavetank.model.values import frozen

POWER_LOSS = "power loss"
PARTITION = "partition"
PAUSE = "pause"
"""The kinds of outage of a host."""

MEMBER_PAUSE = "member pause"
SLOW_DISK = "slow disk"
"""The kinds of outage of an etcd member. Their target is the member's ID, as text."""

SHUT_DOWN = "shut down"
BOOTING = "booting"
REMOVED = "removed"
"""The phases of a host that a user has stopped or added."""


@frozen
class PlannedStop:
    """A time in which nothing runs on a host because of a user's operation. It is not a fault.

    - ``phase``: ``shut down``, ``booting`` or ``removed``.
    - ``since``: when the host stopped, or was added.
    - ``boot_ends``: when it has booted, or None in another phase.
    """

    phase: str
    since: Moment
    boot_ends: Moment | None = None


@frozen
class JoinedHost(Host):
    """A host that a user has added. ``server`` is its API server, or "" on a host of etcd."""

    server: str = ""


@frozen
class Restarts:
    """What the kubelet of a host knows about the restarts of one static pod (``restarts.py``).

    - ``back_off``: its back-off, or None before its first restart.
    - ``exited_at``: when it exited, unless it has been started again.
    - ``exits_at``: when it gives up, if it is an API server that has started and waits for etcd.
    - ``killed_at``: when it is killed for its failed liveness probe, unless it has been restarted.
    - ``failed_probes``: the failures of its startup probe, including those of the present run.
    - ``exited_before``: its previous exit, if its startup probe will end the present run.
    """

    back_off: BackOff | None = None
    exited_at: Moment | None = None
    exits_at: Moment | None = None
    killed_at: Moment | None = None
    failed_probes: int = 0
    exited_before: Moment | None = None

    @property
    def is_pending(self) -> bool:
        """Whether the static pod has stopped, and does not work again yet."""
        return (self.exited_at, self.exits_at, self.killed_at) != (None, None, None)


@frozen
class Infrastructure:
    """The hosts and the balancer of a control plane.

    - ``outages``: when each present outage began, by its kind and its target.
    - ``member_hosts``: the host of each etcd member that has one.
    - ``dropped``: the API servers that are out of the balancer's rotation, sorted.
    - ``since``: when each condition that a health check is timing began, by the condition and the
      API server (``balancer.py``).
    - ``ticks_due``: the ticks by which etcd's clocks are behind the cluster's.
    - ``etcdctl_deadline``: when etcdctl gives up on its pending request, if it has one.
    - ``joined``: the hosts that users have added, oldest first. A removed one stays in the list.
    - ``planned_stops``: by host, the stops that users have caused.
    - ``erased_members``: the etcd members whose disk has gone with a removed host, sorted.
    - ``disconnected``: the clients whose API server has stopped since they connected, sorted.
    - ``pod_controllers``: the controllers that run in pods, and not on the hosts.
    - ``unready_since``: if there are such controllers, when each API server ceased to be ready.
    - ``restarts``: the restarts of API servers and controllers, by host and component.
    """

    outages: FrozenMap[tuple[str, str], Moment] = FrozenMap()
    member_hosts: FrozenMap[MemberId, str] = FrozenMap()
    dropped: tuple[str, ...] = ()
    since: FrozenMap[tuple[str, str], Moment] = FrozenMap()
    ticks_due: int = 0
    etcdctl_deadline: Moment | None = None
    joined: tuple[JoinedHost, ...] = ()
    planned_stops: FrozenMap[str, PlannedStop] = FrozenMap()
    erased_members: tuple[MemberId, ...] = ()
    disconnected: tuple[ProcessName, ...] = ()
    pod_controllers: tuple[ProcessName, ...] = ()
    unready_since: FrozenMap[str, Moment] = FrozenMap()
    restarts: FrozenMap[tuple[str, str], Restarts] = FrozenMap()

    def has(self, kind: str, target: str) -> bool:
        """Return whether the target has an outage of this kind."""
        return (kind, target) in self.outages

    @property
    def joined_servers(self) -> tuple[str, ...]:
        """The API servers of the hosts that users have added, oldest first."""
        return tuple(each.server for each in self.joined if each.server)
