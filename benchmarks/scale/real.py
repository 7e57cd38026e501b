"""Times the start and rollouts on a real control plane, whose pods start and stop at once.

There are no kubelets, probes, preStop hooks or kube-proxies. This process renews the nodes' Leases,
makes bound pods ready and deletes terminating ones. Only the four servers count in the figures.
"""

import json
import os
import re
import time
from contextlib import ExitStack, closing, suppress
from ipaddress import ip_address
from pathlib import Path

import yaml

from examples.busy_day import fleet
from wavetank.selftest.conformance.kubernetes.record.real_server import (
    require_programs,
    run_api_server,
)
from wavetank.selftest.conformance.recorder import control_plane_process

PODS = "/api/v1/namespaces/default/pods"
SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
PATHS = {
    "Node": "/api/v1/nodes",
    "Service": "/api/v1/namespaces/default/services",
    "PodDisruptionBudget": "/apis/policy/v1/namespaces/default/poddisruptionbudgets",
    "Deployment": "/apis/apps/v1/namespaces/default/deployments",
}
FLAGS_BY_PROGRAM = {
    "kube-controller-manager": ("--node-monitor-grace-period=1h",),
    "kube-scheduler": (),
}
SERVERS = ("etcd", "kube-apiserver", *FLAGS_BY_PROGRAM)
HEARTBEAT_SECONDS = 10
SETTLE_SECONDS = 3


def now():
    return time.strftime("%Y-%m-%dT%H:%M:%S.000000Z", time.gmtime())


def true_conditions(*types):
    return [{"type": each, "status": "True", "lastTransitionTime": now()} for each in types]


class Cluster:
    """A client of the API server that also stands in for the kubelets."""

    def __init__(self, server, connection):
        self._server = server
        self._connection = connection
        self._nodes = []
        self._renewed_at = time.monotonic()
        self._address = ip_address("10.244.0.0")  # only text: nothing connects to it

    def send(self, method, path, body=None):
        kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
        text = body and json.dumps(body)
        response = self._server.request(self._connection, method, path, text, f"application/{kind}")
        answer = json.load(response)
        assert response.status < 300, answer
        return answer

    def create(self, obj):
        if obj["kind"] == "Node":
            name = obj["metadata"]["name"]
            obj["status"]["conditions"] = true_conditions("Ready")
            self.send("POST", LEASES, {"metadata": {"name": name}, "spec": {"renewTime": now()}})
            self._nodes.append(name)
        self.send("POST", PATHS[obj["kind"]], obj)

    def run_pods(self, selector, count, tag):
        """Go on until that many pods run an image with this tag, and no other is selected."""
        is_current = {}
        handled = set()
        for is_gone, pod in self._watch_pods(selector):
            self._renew_leases()
            name = pod["metadata"]["name"]
            is_terminating = "deletionTimestamp" in pod["metadata"]
            is_running = pod["status"]["phase"] == "Running"
            is_current[name] = is_running and pod["spec"]["containers"][0]["image"].endswith(tag)
            if is_gone:
                del is_current[name]
            elif pod["spec"].get("nodeName") and (name, is_terminating) not in handled:
                handled.add((name, is_terminating))
                if is_terminating:
                    self.send("DELETE", f"{PODS}/{name}", {"gracePeriodSeconds": 0})
                elif not is_running:
                    self._make_ready(name)
            if len(is_current) == count and all(is_current.values()):
                return

    def ready_endpoints(self):
        slices = self.send("GET", SLICES)["items"]
        return sum(e["conditions"]["ready"] for each in slices for e in each["endpoints"] or ())

    def _watch_pods(self, selector):
        query = f"{PODS}?labelSelector={selector}"
        listed = self.send("GET", query)
        version = listed["metadata"]["resourceVersion"]
        yield from ((False, each) for each in listed["items"])
        while True:  # the server drops a slow watcher
            with closing(self._server.connect()) as connection:
                target = f"{query}&watch=1&resourceVersion={version}"
                for event in map(json.loads, self._server.request(connection, "GET", target)):
                    assert event["type"] != "ERROR", event
                    version = event["object"]["metadata"]["resourceVersion"]
                    yield event["type"] == "DELETED", event["object"]

    def _make_ready(self, name):
        self._address += 1
        conditions = true_conditions("Initialized", "ContainersReady", "Ready")
        status = {"phase": "Running", "podIP": str(self._address), "conditions": conditions}
        self.send("PATCH", f"{PODS}/{name}/status", {"status": status})

    def _renew_leases(self):
        if time.monotonic() >= self._renewed_at + HEARTBEAT_SECONDS:
            for name in self._nodes:
                self.send("PATCH", f"{LEASES}/{name}", {"spec": {"renewTime": now()}})
            self._renewed_at = time.monotonic()


def usage_of_servers():
    """Return the CPU-seconds and the sum of the peak MiB of the servers among our children."""
    seconds = []
    peak = 0
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(FileNotFoundError, ProcessLookupError):
            fields = (folder / "stat").read_text().rpartition(")")[2].split()
            if int(fields[1]) == os.getpid() and (folder / "exe").resolve().name in SERVERS:
                seconds.append((int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"))
                peak += int(re.search(r"VmHWM:\s+(\d+)", (folder / "status").read_text())[1])
    assert len(seconds) == len(SERVERS), "a server is not running"
    return sum(seconds), peak / 1024


def measure(programs, services, rollouts):
    """Return the figures by name. Work that lags behind a phase is not counted."""
    require_programs(programs, "kube-apiserver", *FLAGS_BY_PROGRAM, flag="--programs")
    objects = list(yaml.safe_load_all(fleet(services)))
    addresses = "--service-cluster-ip-range=10.96.0.0/16"
    with (
        run_api_server(str(programs / "kube-apiserver"), None, addresses) as server,
        closing(server.connect()) as connection,
        ExitStack() as stack,
    ):
        path = server.kubeconfig()
        common = f"--kubeconfig={path}", "--kube-api-qps=5000", "--kube-api-burst=10000"
        for name, flags in FLAGS_BY_PROGRAM.items():
            stack.enter_context(
                control_plane_process(programs / name, path.parent, *common, *flags)
            )
        cluster = Cluster(server, connection)
        for obj in objects:
            cluster.create(obj)
        cluster.run_pods("app", 3 * services, ":v1")
        start, _ = usage_of_servers()
        settle(cluster, 3 * services)
        before, _ = usage_of_servers()
        for number in range(rollouts):
            roll_out(cluster, f"app{number % services}", f":v{number + 2}")
        after, peak = usage_of_servers()
        settle(cluster, 3 * services)
    return {"start (s)": start, "rollout (s)": (after - before) / rollouts, "peak (MiB)": peak}


def roll_out(cluster, name, tag):
    template = {"spec": {"containers": [{"name": "main", "image": name + tag}]}}
    cluster.send("PATCH", f"{PATHS['Deployment']}/{name}", {"spec": {"template": template}})
    cluster.run_pods(f"app%3D{name}", 3, tag)


def settle(cluster, pods):
    """Wait until the EndpointSlices and the Deployments show all pods."""
    for _ in range(40):
        time.sleep(SETTLE_SECONDS)
        deployments = cluster.send("GET", PATHS["Deployment"])["items"]
        available = sum(each["status"].get("availableReplicas", 0) for each in deployments)
        if cluster.ready_endpoints() == available == pods:
            return
    raise TimeoutError("the controllers have not caught up")
