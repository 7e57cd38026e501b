"""What ``tank_simulation`` returns. ``KubeMachine`` documents the methods that tests call."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial
from inspect import signature
from pathlib import Path

from tools.real_cluster.api import Json
from tools.real_cluster.cluster import RealCluster
from tools.real_cluster.kubectl import RealKubectl
from tools.real_cluster.runtime import Container
from tools.real_cluster.state import RealState
from tools.real_cluster.unsupported import Substitute, unsupported
from tools.real_cluster.webhooks import WEBHOOK_KINDS
from wavetank.model.api.queries import WORKLOAD_DEPENDENTS
from wavetank.stateful import KubeMachine

ROUND_SECONDS = 10

SETTLE_SECONDS = 2
"""For endpoints, budgets and quotas to follow the pods, and for admission to see a new webhook."""

_PROVISIONER_ANNOTATION = "volume.kubernetes.io/storage-provisioner"


class RealSimulation(Substitute):
    """With ``has_hosts``, the test expects a failover, which this control plane lacks."""

    original = KubeMachine

    def __init__(self, cluster: RealCluster, test_file: Path, *, has_hosts: bool) -> None:
        self.kubectl = RealKubectl(cluster, test_file)
        self._cluster = cluster
        self._has_hosts = has_hosts
        self._repairs: dict[tuple[str, str], Callable[[], None]] = {}

    def populate(self, objects: list[Json], start_converged: bool) -> None:
        """Start the nodes, and create each initial object after those that it may need."""
        cluster = self._cluster
        cluster.start_components([each for each in objects if each["kind"] == "Node"])
        first = ("Namespace", "CustomResourceDefinition")
        workloads = ("Pod", *WORKLOAD_DEPENDENTS)
        others = {each["kind"] for each in objects} - {"Node", *first, *workloads, *WEBHOOK_KINDS}
        for kinds in (first, others):
            self._create([each for each in objects if each["kind"] in kinds])
            cluster.require("the namespaces are set up", cluster.are_namespaces_set_up)
        webhooks = [each for each in objects if each["kind"] in WEBHOOK_KINDS]
        if not start_converged:
            self._create(webhooks)
            time.sleep(SETTLE_SECONDS)
        self._create([each for each in objects if each["kind"] in workloads])
        if start_converged:
            cluster.require("the initial workloads are available", self._is_converged)
            self._create(webhooks)  # a webhook may guard its own pods
            time.sleep(SETTLE_SECONDS)

    def check_cluster(self) -> None:
        """Fail if a program has exited. Skip the test if a claim waits for a provisioner."""
        self._cluster.check_running()
        for each in self.state.objects("PersistentVolumeClaim") if self._cluster.is_api_up else ():
            if _PROVISIONER_ANNOTATION in each.metadata.annotations and not each.spec.volume_name:
                unsupported("dynamic provisioning")

    @property
    def state(self) -> RealState:
        return RealState(self._cluster)

    def run_for(self, seconds: int) -> None:
        self._cluster.step += 1
        time.sleep(seconds or SETTLE_SECONDS)  # what takes no time in the model takes some here

    def run_until(self, condition: Callable[..., object], within: int) -> bool:
        self._cluster.step += 1
        if signature(condition).parameters:
            return self._cluster.api.wait(lambda: condition(self.state), within)
        return self._cluster.api.wait(condition, within)

    def converge(self, max_rounds: int = 30) -> bool:
        self.heal()
        self.run_for(0)  # the status may not show the last call or fault yet
        return self.run_until(self._is_converged, max_rounds * ROUND_SECONDS)

    def inject(self, fault: str, target: str = "", *others: object) -> bool:
        cluster = self._cluster
        cluster.step += 1
        if fault == "crash_api_server":
            target = target or "api-1"
        if (fault, target) in self._repairs:
            return False
        repair: Callable[[], None]
        match fault:
            case "container_crashes" if target:
                containers = self._containers(target)
                if containers:
                    containers[0].end(1)
                return bool(containers)
            case "lose_readiness" if target:
                if not (containers := self._containers(target)):
                    return False
                _set_unready(containers, True)
                repair = partial(_set_unready, containers, False)
            case "crash_node" if target in cluster.nodes:
                cluster.nodes[target].lose_power()
                repair = cluster.nodes[target].start
            case "cut_node" if target in cluster.links:
                cluster.links[target].is_open.clear()
                repair = cluster.links[target].is_open.set
            case "crash_process" if target in cluster.processes and not self._has_hosts:
                cluster.processes[target].kill()
                repair = cluster.processes[target].start
            case "crash_api_server" if target == "api-1" and not self._has_hosts:
                cluster.api_server.kill()
                repair = cluster.start_api_server
            case _:
                unsupported(f"the fault {fault} of {target or 'any target'}")
        self._repairs[fault, target] = repair
        return True

    def heal(self, fault: str | None = None, target: str | None = None) -> bool:
        self._cluster.step += 1
        healed = [
            (name, place)
            for name, place in self._repairs
            if fault in (None, name) and target in (None, place)
        ]
        for each in healed:
            self._repairs.pop(each)()
        return bool(healed)

    def _create(self, objects: list[Json]) -> None:
        if objects and not self.kubectl.apply(objects) and (error := self.kubectl.last_error):
            raise RuntimeError(f"an initial object was rejected: {error.message}")

    def _is_converged(self) -> bool:
        self.check_cluster()
        return self.state.is_converged()

    def _containers(self, key: str) -> list[Container]:
        pod = self.state.get("Pod", key)
        if pod is None or pod.spec.node_name not in self._cluster.nodes:
            return []
        return self._cluster.nodes[pod.spec.node_name].running_containers(pod.metadata.uid)


def _set_unready(containers: list[Container], is_unready: bool) -> None:
    for each in containers:
        each.is_unready = is_unready
