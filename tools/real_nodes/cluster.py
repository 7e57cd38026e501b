"""The control plane, the bridge that joins it to the nodes, and the faults of a node.

Call nothing here before ``require_isolation`` has passed: it mounts file systems and changes the
network of the namespaces that it is in.
"""

from __future__ import annotations

import subprocess
import sys

from tools.real_nodes.api import ADDRESS, PORT, Api, has_ready_condition
from tools.real_nodes.credentials import write_kubeconfig, write_token_file
from tools.real_nodes.isolation import UNSHARE, cgroup_mounts
from tools.real_nodes.node import address_of, pod_range_of, restart_request_of
from tools.real_nodes.processes import KUBECONFIG, STATE, shell, spawn, wait_for
from tools.real_nodes.scenario import NODES

WORKLOAD_LABEL = "wavetank.dev/recorded"
"""Marks the pods of scenarios. A drain leaves all others, such as the client."""


class Cluster:
    """Three running nodes. Each of ``NODE_VERBS`` is a method."""

    def __init__(self) -> None:
        _prepare_namespaces()
        self.api = _start_control_plane()
        self._running: dict[str, subprocess.Popen[bytes]] = {}
        self._cut: set[str] = set()
        self._drains: list[subprocess.Popen[bytes]] = []
        self.restore()

    def restore(self) -> None:
        """End all faults and drains, and wait until every node accepts pods."""
        while self._drains:
            drain = self._drains.pop()
            drain.kill()
            drain.wait()
        for node in NODES:
            if node in self._cut:
                self.heal(node)
            if node not in self._running:
                self.boot(node)
        for each in self.api.items("/api/v1/nodes"):
            uncordon = {"spec": {"unschedulable": None}}
            self.api.send("PATCH", f"/api/v1/nodes/{each['metadata']['name']}", uncordon)
        wait_for("the nodes", self._are_nodes_usable)

    def boot(self, node: str) -> None:
        address, mac = address_of(node), f"02:00:00:00:00:0{node[1:]}"
        shell(f"""
            ip netns add {node}
            ip link add {node} type veth peer name eth0 address {mac} netns {node}
            ip link set {node} master hub up
            ip route replace {pod_range_of(node)} via {address}
            ip -n {node} link set lo up
            ip -n {node} link set eth0 up
            ip -n {node} address add {address}/24 dev eth0
            ip -n {node} route add default via {ADDRESS}
        """)
        enter = ("nsenter", f"--net=/run/netns/{node}", *UNSHARE)
        init = (sys.executable, "-B", "-m", "tools.real_nodes.inside", "node", node)
        self._running[node] = spawn(node, *enter, *init)

    def crash(self, node: str) -> None:
        shell(f"ip link delete {node}; ip netns delete {node}")  # first, so that nothing is sent
        process = self._running.pop(node)
        process.kill()
        process.wait()

    def cut(self, node: str) -> None:
        """Separate a node from the control plane. Its pods stay reachable."""
        self._cut.add(node)
        _change_drop_rules("--append", node)

    def heal(self, node: str) -> None:
        self._cut.remove(node)
        _change_drop_rules("--delete", node)

    def restart_kubelet(self, node: str) -> None:
        restart_request_of(node).touch()

    def drain(self, node: str) -> None:
        kubectl = ("kubectl", f"--kubeconfig={KUBECONFIG}", f"--cache-dir={STATE}/kubectl")
        options = (f"--pod-selector={WORKLOAD_LABEL}", "--ignore-daemonsets")
        self._drains.append(spawn("drain", *kubectl, "drain", node, *options))

    def _are_nodes_usable(self) -> bool:
        nodes = self.api.items("/api/v1/nodes")
        usable = [e for e in nodes if has_ready_condition(e) and not e["spec"].get("taints")]
        return len(usable) == len(NODES)


def _change_drop_rules(command: str, node: str) -> None:
    shell(f"""
        iptables {command} INPUT --source {address_of(node)} --jump DROP
        iptables {command} OUTPUT --destination {address_of(node)} --jump DROP
    """)


def create_hub(address: str) -> None:
    """Hide the host's state folders, and create the bridge that the machines join."""
    for path in cgroup_mounts():
        subprocess.run(["mount", "-o", "remount,bind,ro", path], check=True)
    shell(f"""
        for folder in /run /var/lib /var/log; do mount -t tmpfs none $folder; done
        mkdir {STATE}
        ip link set lo up
        ip link add hub address 02:00:00:00:01:00 type bridge
        ip address add {address}/24 dev hub
        ip link set hub up
    """)


def _prepare_namespaces() -> None:
    create_hub(ADDRESS)
    shell("""
        cd /proc/sys/net  # these belong to this network namespace
        echo 1 > ipv4/ip_forward
        echo 0 > ipv4/conf/all/send_redirects
        echo 0 > ipv4/conf/hub/send_redirects
        if [ -d bridge ]; then echo 0 > bridge/bridge-nf-call-iptables; fi
    """)


def _start_control_plane() -> Api:
    token = write_token_file(STATE / "tokens")
    write_kubeconfig(KUBECONFIG, f"https://{ADDRESS}:{PORT}", token)
    shell(f"openssl genrsa -out {STATE}/key 2048 2>/dev/null")
    spawn("etcd", "etcd", f"--data-dir={STATE}/etcd", "--log-level=warn", "--unsafe-no-fsync")
    spawn(
        "kube-apiserver",
        "kube-apiserver",
        "--etcd-servers=http://127.0.0.1:2379",
        f"--bind-address={ADDRESS}",
        f"--advertise-address={ADDRESS}",
        f"--cert-dir={STATE}",
        f"--token-auth-file={STATE}/tokens",
        "--service-cluster-ip-range=10.96.0.0/16",
        f"--service-account-key-file={STATE}/key",
        f"--service-account-signing-key-file={STATE}/key",
        "--service-account-issuer=https://cluster.invalid",
        "--kubelet-preferred-address-types=InternalIP",
    )
    api = Api(token)
    wait_for("the API server", api.is_ready)
    client = (f"--kubeconfig={KUBECONFIG}", "--secure-port=0", "--leader-elect=false")
    spawn("kube-scheduler", "kube-scheduler", *client)
    spawn(
        "kube-controller-manager",
        "kube-controller-manager",
        *client,
        f"--root-ca-file={STATE}/apiserver.crt",
        f"--flex-volume-plugin-dir={STATE}/volume-plugins",
    )
    return api
