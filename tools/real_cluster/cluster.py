"""Starts etcd, the control plane and the kubelets of one test. It must run in the sandbox."""

from __future__ import annotations

import secrets
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from ipaddress import IPv4Address
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Event, Lock, Thread

from tools.real_cluster.api import Api, Json
from tools.real_cluster.behaviours import Behaviours
from tools.real_cluster.link import Link
from tools.real_cluster.node import SizedNode
from tools.real_cluster.runtime import Runtime
from tools.real_cluster.webhooks import WebhookHandler
from wavetank.programs.etcd import server as etcd
from wavetank.programs.processes.launcher import Process, free_ports
from wavetank.selftest.conformance.kubelet.cri import serve_cri
from wavetank.selftest.conformance.kubernetes.record.real_server import (
    RealApiServer,
    binary_release,
    is_ready,
    prepare_server,
    serve_in_thread,
)
from wavetank.selftest.conformance.kubernetes.record.webhook_server import serve_webhooks
from wavetank.selftest.conformance.recorder import control_plane_process
from wavetank.stateful.guard.opened_kubeconfigs import note_mock

START_SECONDS = 300
"""It only turns a hang into a failure. A start takes seconds unless the computer is busy."""

TICK_SECONDS = 0.2
"""How often a container may exit by itself."""

_ADVERTISED_ADDRESS = IPv4Address("192.0.2.10")
"""The nodes' addresses follow it. Kubernetes refuses loopback addresses in these fields."""

_RECORDER_FLAGS = (
    "--feature-gates",
    "--disable-admission-plugins",
    "--endpoint-reconciler-type",
    "--advertise-address",
)
"""With these, the recorders keep the API server from making writes of its own."""


def has_lost_lease(log: bytes) -> bool:
    """Return whether a manager has lost the Lease of its latest campaign.

    Any number of lines from its controllers can follow that message.
    """
    campaign = log.lower().rpartition(b"attempting to acquire leader lease")[2]
    return b"leaderelection lost" in campaign


class RealCluster:
    """The programs of one cluster, which ``stack`` stops. At first, only the API server runs.

    ``step`` counts the calls of the test after which an earlier state is out of date.
    """

    def __init__(self, programs: Path, behaviours: Behaviours, stack: ExitStack) -> None:
        self.programs = programs
        self.stack = stack
        self.step = 0
        self.folder = Path(stack.enter_context(TemporaryDirectory()))
        self.nodes: dict[str, SizedNode] = {}
        self.links: dict[str, Link] = {}
        self.processes: dict[str, Process] = {}
        self._behaviours = behaviours
        self._restart_lock = Lock()
        binary = str(programs / "kube-apiserver")
        (port,) = free_ports(1)
        certificate = str(self.folder / "apiserver.crt")
        self._server = RealApiServer(port, secrets.token_hex(), certificate, binary_release(binary))
        self.api = Api(self._server)
        store = stack.enter_context(etcd.run_etcd(etcd.find_binary(), "--unsafe-no-fsync"))
        flags = prepare_server(self._server, str(self.folder), store.address)
        flags = [each for each in flags if not each.startswith(_RECORDER_FLAGS)]
        command = [binary, *flags, f"--advertise-address={_ADVERTISED_ADDRESS}"]
        self.api_server = Process("kube-apiserver", command, self.folder / "kube-apiserver.log")
        stack.callback(self.api_server.kill)
        self.start_api_server()
        self.kubeconfig = self._write_kubeconfig("admin", port)
        handler = partial(WebhookHandler, self.api)
        self.webhook_server = stack.enter_context(serve_webhooks(self._server, handler))

    def _write_kubeconfig(self, name: str, port: int) -> Path:
        """Write a kubeconfig, whose server the guard must not take for one of the user's."""
        address = f"127.0.0.1:{port}"
        note_mock(address)
        written = self._server.kubeconfig(f"https://{address}")
        return written.rename(self.folder / f"{name}.kubeconfig")

    @property
    def is_api_up(self) -> bool:
        return self.api_server.pid is not None

    def start_api_server(self) -> None:
        """Start the API server, and wait until it is ready."""
        self.api_server.start()
        self.api_server.wait_until(lambda: is_ready(self._server), START_SECONDS, interval=0.3)

    def start_components(self, nodes: list[Json]) -> None:
        """Start the other programs, and wait until pods can be created and scheduled."""
        for each in nodes:
            code, answer = self.api.send("POST", "/api/v1/nodes", each | {"status": {}})
            assert code == 201, answer["message"]
            self.start_node(each)
        drivers = next(iter(self.nodes.values())).folder / "drivers"
        (self.folder / "volume-plugins").symlink_to(drivers)
        self._start_component("scheduler")
        self._start_component(
            "controller-manager",
            f"--root-ca-file={self._server.certificate}",
            f"--service-account-private-key-file={self.folder}/key",
        )
        self.require("the nodes are ready", self._are_nodes_ready)
        self.require("the namespaces are set up", self.are_namespaces_set_up)

    def start_node(self, manifest: Json) -> None:
        """Start the kubelet of an existing Node."""
        name = manifest["metadata"]["name"]
        link = Link(self._server.port)
        self.stack.enter_context(serve_in_thread(link))
        self.stack.callback(link.is_open.set)
        kubeconfig = self._write_kubeconfig(f"kubelet-{name}", link.server_address[1])
        kubelet = self.programs / "kubelet"
        address = str(_ADVERTISED_ADDRESS + len(self.nodes) + 1)
        node = SizedNode(manifest, address, [str(kubelet), f"--kubeconfig={kubeconfig}"])
        self.stack.callback(node.remove_files)
        node.runtime = Runtime(self.api, self._behaviours, node.folder / "disk")
        self.stack.enter_context(serve_cri(node.runtime, kubelet, node.folder / "cri"))
        self.stack.callback(node.lose_power)
        node.start()
        self._repeat(node.live)
        self.nodes[name] = node
        self.links[name] = link
        self.processes[f"kubelet-{name}"] = node.kubelet

    def are_namespaces_set_up(self) -> bool:
        """Return whether each namespace has what admission and the kubelet need for a pod."""
        namespaces = {each["metadata"]["name"] for each in self.api.objects("Namespace")}
        for kind, name in (("ServiceAccount", "default"), ("ConfigMap", "kube-root-ca.crt")):
            found = (each["metadata"] for each in self.api.objects(kind))
            if namespaces - {each["namespace"] for each in found if each["name"] == name}:
                return False
        return all(each.get("status") for each in self.api.objects("ResourceQuota"))

    def require(self, description: str, condition: Callable[[], bool]) -> None:
        """Wait for a step of the start-up, and fail if it does not come."""

        def is_done() -> bool:
            self.check_running()
            return condition()

        if not self.api.wait(is_done, START_SECONDS):
            raise TimeoutError(f"expected within {START_SECONDS} s that {description}")

    def check_running(self) -> None:
        """Raise an error with the log of any program that has exited by itself."""
        for each in (self.api_server, *self.processes.values()):
            if each.exit_code is not None:
                self._restart_former_leader(each)
                each.check_running()

    def _start_component(self, name: str, *flags: str) -> None:
        flags = (f"--kubeconfig={self.kubeconfig}", "--leader-elect=true", *flags)
        process = control_plane_process(self.programs / f"kube-{name}", self.folder, *flags)
        self.processes[name] = self.stack.enter_context(process)
        self._repeat(partial(self._restart_former_leader, process))

    def _restart_former_leader(self, process: Process) -> None:
        """Restart a manager that has lost its Lease and exited, as its kubelet would."""
        with self._restart_lock:
            if process.exit_code is not None and has_lost_lease(process.log_from(0)):
                process.kill()
                process.start()

    def _are_nodes_ready(self) -> bool:
        for node in self.api.objects("Node"):
            reasons = {each["reason"] for each in node["status"].get("conditions", ())}
            taints = {each["key"] for each in node["spec"].get("taints", ())}
            if "KubeletReady" not in reasons or "node.kubernetes.io/not-ready" in taints:
                return False
        return True

    def _repeat(self, step: Callable[[], None]) -> None:
        stopped = Event()

        def run() -> None:
            while not stopped.wait(TICK_SECONDS):
                step()

        thread = Thread(target=run, daemon=True)
        thread.start()
        self.stack.callback(thread.join)
        self.stack.callback(stopped.set)
