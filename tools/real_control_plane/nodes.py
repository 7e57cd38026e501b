"""The worker nodes of ``tools.real_nodes``, without kube-proxy, and the faults of their pods.

A kubelet reaches the API through the balancer. A container reports its start directly to the
recorder, so that a restart is seen during an outage too.
"""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
import time
from contextlib import suppress
from datetime import datetime
from pathlib import Path

from tools.real_control_plane import network
from tools.real_control_plane.api import ApiClient
from tools.real_control_plane.balancer import Balancer
from tools.real_control_plane.journal import Journal
from tools.real_control_plane.layout import RECORDER_ADDRESS, Layout, address_of, machine_of_node
from tools.real_control_plane.workload import deployment
from tools.real_nodes.api import has_ready_condition
from tools.real_nodes.isolation import UNSHARE
from tools.real_nodes.processes import KUBECONFIG, in_background, spawn, wait_for
from tools.real_nodes.scenario import Json

_NAMESPACE = "/api/v1/namespaces/workload"
_DEPLOYMENTS = "/apis/apps/v1/namespaces/workload/deployments"
_LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
_REPORT_PORT = 9999
_FRESH_SECONDS = 12
"""A kubelet renews its Lease every 10 s."""


def boot(name: str, machine: int, *kubelet_flags: str) -> subprocess.Popen[bytes]:
    """Start containerd and a kubelet on a machine. They end with the returned process."""
    init = (sys.executable, "-B", "-m", "tools.real_control_plane.inside", "node", name)
    flags = (f"--node-ip={address_of(machine)}", *kubelet_flags)
    return spawn(name, *network.enter(machine), *UNSHARE, *init, *flags)


class Nodes:
    def __init__(self, layout: Layout, balancer: Balancer, journal: Journal) -> None:
        self._layout = layout
        self._balancer = balancer
        self._journal = journal
        self._running: dict[int, subprocess.Popen[bytes]] = {}
        self._states: dict[str, str] = {}
        self._pods: list[Json] = []
        self._renewals: dict[str, float] = {}

    def start(self, api: ApiClient, toleration_seconds: int) -> None:
        """Return when every node is ready, and has one ready pod."""
        in_background(self._receive_reports)
        api.create("/api/v1/namespaces", {"metadata": {"name": "workload"}})
        for node in self._layout.nodes:
            self._join(node, api)
        count = len(self._layout.nodes)
        api.create(_DEPLOYMENTS, deployment(count, toleration_seconds))
        wait_for("a pod on each node", lambda: len(_nodes_with_ready_pods(api)) == count, 60)

    def power_off(self, node: int) -> None:
        network.cut_node(node)
        self._running.pop(node).kill()
        self._journal.note(f"n{node} loses power")

    def crash_containers(self, node: int) -> None:
        """``/proc`` has only the processes of the recorder's PID namespace."""
        for path in Path("/proc").glob("[0-9]*/cmdline"):
            with suppress(FileNotFoundError, ProcessLookupError):
                if path.read_text() == f"/stub\0serve\0n{node}\0":
                    os.kill(int(path.parent.name), signal.SIGKILL)
                    self._journal.note(f"the container on n{node} gets SIGKILL")

    def scale(self, replicas: int, api: ApiClient) -> bool:
        patch = {"spec": {"replicas": replicas}}
        return api.ask("PATCH", f"{_DEPLOYMENTS}/web", patch, timeout=2).is_ok

    def delete_pod(self, node: int, api: ApiClient) -> bool:
        name = next(pod["metadata"]["name"] for pod in self._pods if _node_of(pod) == f"n{node}")
        return api.ask("DELETE", f"{_NAMESPACE}/pods/{name}", timeout=2).is_ok

    def observe(self, api: ApiClient) -> None:
        """Note what has changed about the Nodes, their pods and their Leases."""
        for node in _list(api, "/api/v1/nodes"):
            name = node["metadata"]["name"]
            readiness = "Ready" if has_ready_condition(node) else "NotReady"
            self._note_change(name, f"{name} is {readiness}")
        self._pods = _list(api, f"{_NAMESPACE}/pods") or self._pods
        for pod in filter(_node_of, self._pods):
            text = f"the pod on {_node_of(pod)} {_state_of(pod)}"
            self._note_change(pod["metadata"]["uid"], text)
        for lease in _list(api, _LEASES):
            self._note_renewal(lease)

    def are_steady(self) -> bool:
        """Whether each node that has power is ready, and sends heartbeats."""
        for name in (f"n{node}" for node in self._running):
            if time.time() - self._renewals.get(name, 0) > _FRESH_SECONDS:
                return False
            if self._states.get(name) != f"{name} is Ready":
                return False
        return True

    def _join(self, node: int, api: ApiClient) -> None:
        hosts = self._layout.hosts
        name = f"n{node}"
        with self._balancer.only_to(hosts[(node - 1) % len(hosts)]):
            self._running[node] = boot(name, machine_of_node(node), f"--kubeconfig={KUBECONFIG}")
            wait_for(f"node {name}", lambda: _accepts_pods(api, name), seconds=60)

    def _note_change(self, subject: str, text: str) -> None:
        if self._states.get(subject) != text:
            self._states[subject] = text
            self._journal.note(text)

    def _note_renewal(self, lease: Json) -> None:
        name = lease["metadata"]["name"]
        renewed = datetime.fromisoformat(lease["spec"]["renewTime"]).timestamp()
        if renewed > self._renewals.get(name, 0):
            self._renewals[name] = renewed
            self._journal.succeed(f"heartbeat@{name.removeprefix('n')}", at=renewed)

    def _receive_reports(self) -> None:
        with socket.socket(type=socket.SOCK_DGRAM) as reports:
            reports.bind((RECORDER_ADDRESS, _REPORT_PORT))
            while True:
                at, _, node, event = reports.recv(300).decode().split()
                if event != "alive":
                    self._journal.note(f"the container on {node} {event}", float(at))


def _list(api: ApiClient, path: str) -> list[Json]:
    """Return nothing if the request fails."""
    answer = api.ask("GET", path, timeout=1)
    return list(answer.body["items"]) if answer.is_ok else []


def _accepts_pods(api: ApiClient, name: str) -> bool:
    answer = api.ask("GET", f"/api/v1/nodes/{name}")
    if not answer.is_ok:
        return False
    return has_ready_condition(answer.body) and not answer.body["spec"].get("taints")


def _nodes_with_ready_pods(api: ApiClient) -> set[str]:
    return {_node_of(pod) for pod in _list(api, f"{_NAMESPACE}/pods") if has_ready_condition(pod)}


def _node_of(pod: Json) -> str:
    return str(pod["spec"].get("nodeName", ""))


def _state_of(pod: Json) -> str:
    if "deletionTimestamp" in pod["metadata"]:
        return "is terminating"
    restarts = sum(each["restartCount"] for each in pod["status"].get("containerStatuses", ()))
    readiness = "ready" if has_ready_condition(pod) else "not ready"
    return f"is {readiness}, with restartCount {restarts}"
