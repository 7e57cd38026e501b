"""Where each component runs, and its address. The addresses exist only inside the namespaces."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from tools.real_control_plane.scenario import SPARE_HOSTS, Topology
from tools.real_control_plane.steps import COMPONENTS, Component

RECORDER_ADDRESS = "192.0.2.1"
API_PORT = 6443
CLIENT_PORT = 2379
PEER_PORT = 2380


class Process(NamedTuple):
    component: Component
    host: int

    def __str__(self) -> str:
        return f"{self.component}{self.host}"


def address_of(machine: int) -> str:
    return f"192.0.2.{10 + machine}"


def machine_of_node(node: int) -> int:
    return 20 + node


@dataclass(frozen=True)
class Layout:
    """Host N is machine N. With external etcd, its member runs on machine 10 + N."""

    topology: Topology
    hosts: tuple[int, ...]
    nodes: tuple[int, ...] = ()

    @property
    def members(self) -> range:
        """The hosts that can run a member, including the spare ones."""
        return range(1, len(self.hosts) + SPARE_HOSTS + 1)

    @property
    def processes(self) -> list[Process]:
        original = [Process(component, host) for component in COMPONENTS for host in self.hosts]
        spare = [Process("etcd", host) for host in self.members if host not in self.hosts]
        return original + spare

    @property
    def machines(self) -> list[int]:
        return sorted({*map(self.machine_of, self.processes), *map(machine_of_node, self.nodes)})

    def machine_of(self, process: Process) -> int:
        if process.component == "etcd" and self.topology == "external":
            return 10 + process.host
        return process.host

    def member_address(self, member: int) -> str:
        return address_of(self.machine_of(Process("etcd", member)))

    def client_url(self, member: int) -> str:
        return f"http://{self.member_address(member)}:{CLIENT_PORT}"

    def peer_url(self, member: int) -> str:
        return f"http://{self.member_address(member)}:{PEER_PORT}"

    @property
    def initial_cluster(self) -> str:
        return ",".join(f"etcd{member}={self.peer_url(member)}" for member in self.hosts)
