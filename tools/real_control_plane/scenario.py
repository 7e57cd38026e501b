"""A scenario: a control plane, and what happens to it. It has no expected result.

Hosts are numbered from 1. Each has an etcd member, an API server, a controller manager and a
scheduler. A step names a host by its number, or by its role at the start:

- ``victim``: the host that ``Scenario.victim`` describes.
- ``leader``: the host of the etcd leader, which may be the victim.
- ``follower1``, ``follower2``...: the remaining hosts, in order.
- ``new1``, ``new2``: spare hosts, which can run only a member.
- In a list of hosts, also ``all`` (without the spare ones) and ``others`` (all but the victim).

Worker nodes are numbered from 1 too. Each has a kubelet, and one pod of the Deployment ``web``. The
kubelet of node N starts on API server N, through the balancer. Further nodes begin again at 1.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal

from tools.real_control_plane import steps
from tools.real_control_plane.steps import Host, Step

Topology = Literal["stacked", "external"]

MAX_HOSTS = 7
MAX_NODES = 5
SPARE_HOSTS = 2
MAX_SECONDS = 900
"""The longest that the waits of a scenario may take together."""


@dataclass(frozen=True)
class Victim:
    """Whether the victim holds both Leases or neither, and whether its member leads etcd."""

    leases: bool
    leader: bool


@dataclass(frozen=True)
class Before:
    """The hosts of the etcd leader, the Lease holders and each node's API server, at second 0."""

    leader: int
    manager: int
    scheduler: int
    routes: tuple[int, ...] = ()


@dataclass(frozen=True)
class Roles:
    """The numbers behind the roles of one run."""

    hosts: dict[str, int]
    groups: dict[str, tuple[int, ...]]

    def one(self, host: Host) -> int:
        if isinstance(host, int) and host in self.hosts.values():
            return host
        if isinstance(host, str) and host in self.hosts:
            return self.hosts[host]
        names = ", ".join(self.hosts)
        last = max(self.hosts.values())
        raise ValueError(f"unknown host {host!r}; expected 1 to {last}, or one of {names}")

    def many(self, hosts: Iterable[Host]) -> list[int]:
        numbers: list[int] = []
        for host in hosts:
            if isinstance(host, str) and host in self.groups:
                numbers.extend(self.groups[host])
            else:
                numbers.append(self.one(host))
        return numbers


@dataclass(frozen=True)
class Scenario:
    """The input of a real run and of a simulated one. ``what`` describes it in a sentence.

    - ``toleration_seconds``: for how long the pods stay on a node that is not ready.
    - ``static_pods``: real kubelets run the API servers. No step can then end or pause those.
    """

    name: str
    what: str
    topology: Topology
    steps: tuple[Step, ...]
    hosts: int = 3
    victim: Victim | None = None
    nodes: int = 0
    toleration_seconds: int = 300
    static_pods: bool = False

    def __post_init__(self) -> None:
        if not 1 <= self.hosts <= MAX_HOSTS:
            raise ValueError(f"hosts: expected 1 to {MAX_HOSTS}, got {self.hosts}")
        if self.nodes > MAX_NODES:
            raise ValueError(f"nodes: expected at most {MAX_NODES}, got {self.nodes}")
        if self.hosts == 1 and self.victim not in (None, Victim(leases=True, leader=True)):
            raise ValueError("victim: the only host holds the Leases and leads etcd")
        waits = sum(step.seconds for step in self.steps if isinstance(step, steps.Wait))
        if waits > MAX_SECONDS:
            raise ValueError(f"the waits take {waits:g} s; expected at most {MAX_SECONDS}")
        for index in range(len(self.steps)):
            try:
                self._check_step(index)
            except ValueError as error:
                raise ValueError(f"step {index + 1}: {error}") from None

    @property
    def numbers(self) -> tuple[int, ...]:
        """The hosts of the control plane, without the spare ones."""
        return tuple(range(1, self.hosts + 1))

    @property
    def node_numbers(self) -> tuple[int, ...]:
        return tuple(range(1, self.nodes + 1))

    def arrangement(self) -> Before:
        """Return the start that the recorder arranges. A recording has the one that it found."""
        if self.victim is None:
            return Before(leader=self.hosts, manager=1, scheduler=1)
        victim = 1 if self.victim.leases else 2
        if self.victim.leader:
            return Before(leader=victim, manager=1, scheduler=1)
        leader = max(host for host in self.numbers if host != victim)
        return Before(leader=leader, manager=1, scheduler=1)

    def roles(self, before: Before) -> Roles:
        """Assign the roles. Raises ``ValueError`` if no host fits the victim's description."""
        hosts = {}
        groups = {"all": self.numbers}
        if self.victim is not None:
            victim = self._find_victim(self.victim, before)
            hosts["victim"] = victim
            groups["others"] = tuple(host for host in self.numbers if host != victim)
        hosts["leader"] = before.leader
        followers = [host for host in self.numbers if host not in hosts.values()]
        for position, host in enumerate(followers, 1):
            hosts[f"follower{position}"] = host
        for position in range(1, SPARE_HOSTS + 1):
            hosts[f"new{position}"] = self.hosts + position
        return Roles(hosts, groups)

    def _find_victim(self, victim: Victim, before: Before) -> int:
        for host in self.numbers:
            holds = (host == before.manager, host == before.scheduler)
            leads = host == before.leader
            if holds == (victim.leases, victim.leases) and leads == victim.leader:
                return host
        raise ValueError(f"no host is a {victim} in {before}")

    def _check_step(self, index: int) -> None:
        step = self.steps[index]
        roles = self.roles(self.arrangement())
        if self.static_pods and _signals_api_server(step):
            raise ValueError("with `static_pods`, only its kubelet ends or starts an API server")
        match step:
            case steps.ProcessStep() | steps.Cut() | steps.PowerOff() | steps.Wipe():
                roles.many(step.hosts)
            case steps.MemberStep():
                roles.one(step.member)
                roles.one(step.at)
            case steps.DeleteObject() | steps.CheckLivez() | steps.Inspect():
                if roles.one(step.at) not in self.numbers:
                    raise ValueError(f"the spare host {step.at!r} has no API server")
            case steps.RequestStep():
                roles.one(step.at)
            case steps.NodeStep():
                if step.node not in self.node_numbers:
                    raise ValueError(f"unknown node {step.node}; `nodes` is {self.nodes}")
            case steps.Restore():
                if not any(isinstance(each, steps.Snapshot) for each in self.steps[:index]):
                    raise ValueError("restore needs an earlier snapshot")


def _signals_api_server(step: Step) -> bool:
    if isinstance(step, steps.ProcessStep):
        return "api" in step.components
    return isinstance(step, steps.PowerOff | steps.PauseServerOf)
