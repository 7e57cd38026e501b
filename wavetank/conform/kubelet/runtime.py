"""A container runtime whose containers are played, for a real kubelet.

Rules of this file: a method that is given what is ``asked`` is the call of that name in the
Container Runtime Interface (k8s.io/cri-api). Calls come from many threads, so a status is replaced
and never changed.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from ipaddress import IPv4Address
from itertools import count
from pathlib import Path
from typing import Any

from wavetank.conform.kubelet.played import Played
from wavetank.model.machines.behaviour import Behaviour

_NUMBERS = count(1)


class Runtime:
    """``images``: those that can be had, with what they do; ``disk``: where they would lie."""

    def __init__(self, images: Mapping[str, Behaviour], disk: Path) -> None:
        self.images, self._disk = images, {"mountpoint": str(disk)}
        self.containers: dict[str, Played] = {}
        self._sandboxes: dict[str, Any] = {}

    def lose_power(self) -> None:
        """All is as containerd finds it after a power failure."""
        for each in list(self.containers.values()):
            each.end(255, "Unknown")
        for id in list(self._sandboxes):
            self.stop_pod_sandbox({"pod_sandbox_id": id})

    def version(self, asked: Any) -> Any:
        """Who it is."""
        return {
            "version": "0.1.0",
            "runtime_name": "played",
            "runtime_version": "1.0.0",
            "runtime_api_version": "v1",
        }

    def status(self, asked: Any) -> Any:
        """It is always ready."""
        ready = [{"type": each, "status": True} for each in ("RuntimeReady", "NetworkReady")]
        return {"status": {"conditions": ready}}

    def run_pod_sandbox(self, asked: Any) -> Any:
        """Each has an address of its own."""
        made = _made(asked["config"], "SANDBOX_READY")
        address = str(IPv4Address("127.1.0.0") + int(made["id"]))
        own = {"network": {"ip": address}, "linux": {"namespaces": {"options": {}}}}
        self._sandboxes[made["id"]] = made | own
        return {"pod_sandbox_id": made["id"]}

    def stop_pod_sandbox(self, asked: Any) -> None:
        """What still runs in it is killed."""
        id = asked["pod_sandbox_id"]
        for each in list(self.containers.values()):
            if each.status["pod_sandbox_id"] == id:
                each.end(137)
        self._sandboxes[id] = self._sandboxes[id] | {"state": "SANDBOX_NOTREADY"}

    def remove_pod_sandbox(self, asked: Any) -> None:
        """It is forgotten."""
        self._sandboxes.pop(asked["pod_sandbox_id"], None)

    def pod_sandbox_status(self, asked: Any) -> Any:
        """Of one."""
        return {"status": self._sandboxes[asked["pod_sandbox_id"]]}

    def list_pod_sandbox(self, asked: Any) -> Any:
        """Those that pass the filter."""
        return {"items": _chosen(list(self._sandboxes.values()), asked, "SANDBOX_READY")}

    def create_container(self, asked: Any) -> Any:
        """It does what is known of its image."""
        config, sandbox = asked["config"], self._sandboxes[asked["pod_sandbox_id"]]
        image = config["image"]["image"]
        status = _made(config, "CONTAINER_CREATED")
        status |= {"pod_sandbox_id": sandbox["id"], "image": {"image": image}, "image_ref": image}
        status["log_path"] = f"{asked['sandbox_config']['log_directory']}/{config['log_path']}"
        Path(status["log_path"]).touch()
        played = Played(config, self.images[image], sandbox["network"]["ip"], status)
        self.containers[status["id"]] = played
        return {"container_id": status["id"]}

    def start_container(self, asked: Any) -> None:
        """At once."""
        self.containers[asked["container_id"]].start()

    def stop_container(self, asked: Any) -> None:
        """Answered when it has ended."""
        self.containers[asked["container_id"]].stop(int(asked.get("timeout", 0)))

    def remove_container(self, asked: Any) -> None:
        """It is forgotten, and its disk is free."""
        self.containers.pop(asked["container_id"], None)

    def container_status(self, asked: Any) -> Any:
        """Of one."""
        return {"status": self.containers[asked["container_id"]].status}

    def list_containers(self, asked: Any) -> Any:
        """Those that pass the filter."""
        statuses = [each.status for each in list(self.containers.values())]
        return {"containers": _chosen(statuses, asked, "CONTAINER_CREATED")}

    def exec_sync(self, asked: Any) -> Any:
        """A probe or a hook."""
        container = self.containers[asked["container_id"]]
        return {"exit_code": container.execute(asked["cmd"], int(asked.get("timeout", 0)))}

    def list_container_stats(self, asked: Any) -> Any:
        """What each uses."""
        now = {"timestamp": time.time_ns()}
        stats = [
            {
                "attributes": each.status,
                "memory": now | {"working_set_bytes": {"value": each.memory}},
                "writable_layer": now | {"fs_id": self._disk, "used_bytes": {"value": each.disk}},
            }
            for each in list(self.containers.values())
        ]
        return {"stats": stats}

    def image_status(self, asked: Any) -> Any:
        """All that can be had are there."""
        name = asked["image"]["image"]
        return {"image": {"id": name, "size": 1}} if name in self.images else None

    def pull_image(self, asked: Any) -> None:
        """No other can be had."""
        raise LookupError(asked["image"]["image"])

    def image_fs_info(self, asked: Any) -> Any:
        """Images and containers are on the node's only disk."""
        disk = {"timestamp": time.time_ns(), "fs_id": self._disk, "used_bytes": {"value": 0}}
        return {"image_filesystems": [disk], "container_filesystems": [disk]}


def _made(config: Any, state: str) -> dict[str, Any]:
    kept = {key: config[key] for key in ("metadata", "labels", "annotations")}
    return kept | {"id": f"{next(_NUMBERS):016}", "state": state, "created_at": time.time_ns()}


def _chosen(statuses: Iterable[Any], asked: Any, first_state: str) -> list[Any]:
    """``first_state``: what is meant where a state is asked for and none is said."""
    wanted = dict(asked.get("filter", {}))
    labels = wanted.pop("label_selector", {})
    if "state" in wanted:
        wanted["state"] = wanted["state"].get("state", first_state)
    return [
        each
        for each in statuses
        if wanted.items() <= each.items() and labels.items() <= each["labels"].items()
    ]
