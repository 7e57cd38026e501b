"""The real node of ``conform kubelet``, with the size that a Node's manifest gives."""

from __future__ import annotations

import shutil
from math import ceil
from pathlib import Path
from typing import Any

from tools.real_cluster.api import Json
from tools.real_cluster.runtime import Container
from tools.real_cluster.unsupported import unsupported
from wavetank.model.api.quantity import parse_quantity
from wavetank.programs.processes.launcher import run_program
from wavetank.selftest.conformance.kubelet.real_node import RealNode

VOLUME_FOLDER = "/run/host_volume"
"""The folder of every hostPath and local volume. It exists only in the sandbox."""

_DEFAULT_SIZE = {"cpu": "4", "memory": "16Gi", "ephemeral-storage": "100Gi", "pods": "110"}

_EVICTION_MEMORY = 100 << 20
_EVICTION_DISK_SHARE = 0.1
"""The kubelet's default thresholds, which it subtracts from the capacity."""

_CPUS_SCRIPT = """
mount -t tmpfs none /sys/devices/system
for each in $(seq 0 $(($0 - 1))); do mkdir -p /sys/devices/system/cpu/cpu$each; done
exec "$@"
"""
"""Runs in the kubelet's own mount namespace. cAdvisor counts these folders."""


class SizedNode(RealNode):
    """A node that reports ``address``, on which nothing listens."""

    def __init__(self, manifest: Json, address: str, command: list[str]) -> None:
        status = manifest.get("status", {})
        size = _DEFAULT_SIZE | status.get("capacity", {}) | status.get("allocatable", {})
        for resource in sorted(size.keys() - _DEFAULT_SIZE.keys()):
            unsupported(f"a node with {resource}")
        millicores = parse_quantity(str(size["cpu"]), 1000)
        cores = ceil(millicores / 1000)
        self._reserved_millicores = 1000 * cores - millicores
        self.memory_bytes = parse_quantity(str(size["memory"]), 1) + _EVICTION_MEMORY
        disk = parse_quantity(str(size["ephemeral-storage"]), 1)
        self.disk_bytes = ceil(disk / (1 - _EVICTION_DISK_SHARE))
        self.flags = (f"--node-ip={address}", "--housekeeping-interval=10s")
        run_program("ip", "address", "replace", f"{address}/32", "dev", "lo")
        Path(VOLUME_FOLDER).mkdir(exist_ok=True)
        story = {"images": {}, "static": [], "pods": int(size["pods"])}
        command = ["sh", "-ec", _CPUS_SCRIPT, str(cores), *command]
        super().__init__(manifest["metadata"]["name"], [story], command)

    def _config(self, pods: int) -> Any:
        config = super()._config(pods)
        del config["eventRecordQPS"], config["eventBurst"]
        return config | {"systemReserved": {"cpu": f"{self._reserved_millicores}m"}}

    def running_containers(self, pod_uid: str) -> list[Container]:
        """Return a pod's running containers, oldest first."""
        return [
            each
            for each in list(self.runtime.containers.values())
            if isinstance(each, Container) and each.runs and each.pod_uid == pod_uid
        ]

    def remove_files(self) -> None:
        """Free the node's name for the next cluster."""
        run_program("umount", "--lazy", str(self.folder / "disk"))
        shutil.rmtree(self.folder, ignore_errors=True)
