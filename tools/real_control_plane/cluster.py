"""Start a control plane whose first host holds both Leases."""

from __future__ import annotations

from tools.real_control_plane.api import ApiClient
from tools.real_control_plane.balancer import Balancer
from tools.real_control_plane.commands import Commands, write_credentials
from tools.real_control_plane.etcd import EtcdClient
from tools.real_control_plane.etcdctl import Etcdctl
from tools.real_control_plane.journal import Journal
from tools.real_control_plane.kubelet import Kubelet
from tools.real_control_plane.layout import Layout, Process
from tools.real_control_plane.network import create_network
from tools.real_control_plane.nodes import Nodes
from tools.real_control_plane.scenario import Scenario
from tools.real_control_plane.static_pod import start_static_pod
from tools.real_control_plane.steps import Component
from tools.real_nodes.processes import wait_for

_LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
_LEASE_OWNERS: dict[str, Component] = {
    "kube-controller-manager": "manager",
    "kube-scheduler": "scheduler",
}


class Cluster:
    """A running control plane, and its clients. Create it only after ``require_isolation``."""

    def __init__(self, scenario: Scenario) -> None:
        layout = Layout(scenario.topology, scenario.numbers, scenario.node_numbers)
        self._has_static_pods = scenario.static_pods
        create_network(layout.machines)
        token = write_credentials(layout)
        self.layout = layout
        self.journal = Journal()
        self.commands = Commands(layout)
        self.apis = {host: ApiClient(host, token) for host in layout.hosts}
        self.etcd = EtcdClient(layout)
        self.kubelet = Kubelet(layout, self.commands, self.apis, self.journal)
        self._start_components()
        self.balancer = Balancer(layout, self.journal)
        self.balancer.start()
        self.nodes = Nodes(layout, self.balancer, self.journal)
        self.nodes.start(self.apis[1], scenario.toleration_seconds)
        ids = {member: self.etcd.member_id(member) for member in layout.hosts}
        self.etcdctl = Etcdctl(layout, self.journal, ids)

    def running_members(self) -> list[int]:
        members = self.layout.members
        return [member for member in members if self.kubelet.is_running(Process("etcd", member))]

    def leader(self) -> int:
        """Wait for a leader. Every original member must be running."""
        return wait_for("an etcd leader", self._find_leader)

    def lease_holders(self, at: int) -> dict[Component, str]:
        """Return identities such as ``host1_d931``, or nothing if the API server fails."""
        answer = self.apis[at].ask("GET", _LEASES, timeout=3)
        if not answer.is_ok:
            return {}
        holders = {}
        for lease in answer.body["items"]:
            if owner := _LEASE_OWNERS.get(lease["metadata"]["name"]):
                holders[owner] = lease["spec"].get("holderIdentity", "")[:10]
        return holders

    def _find_leader(self) -> int | None:
        return next(filter(self.etcd.is_leader, self.layout.hosts), None)

    def _start_components(self) -> None:
        for host in self.layout.hosts:
            self.kubelet.start(Process("etcd", host))
        for host in self.layout.hosts:
            self._start_api_server(host)
        for host in self.layout.hosts:
            self.kubelet.start(Process("manager", host))
            self.kubelet.start(Process("scheduler", host))
            wait_for("the Leases", lambda: len(self.lease_holders(1)) == len(_LEASE_OWNERS))

    def _start_api_server(self, host: int) -> None:
        process = Process("api", host)
        if self._has_static_pods:
            self.kubelet.expect(process)
            start_static_pod(host, self.commands.of(process), self.journal)
        else:
            self.kubelet.start(process)
        wait_for(f"API server {host}", lambda: self.apis[host].ask("GET", "/readyz").is_ok)
