"""The fake runtime of ``conform kubelet``, for any image and without sockets."""

from __future__ import annotations

from ipaddress import IPv4Address
from pathlib import Path
from typing import Any

from attrs import define

from tools.real_cluster.api import Api
from tools.real_cluster.behaviours import Behaviours
from wavetank import Behaviour
from wavetank.model.api.object_codec import decode_object
from wavetank.selftest.conformance.kubelet.fake_container import FakeContainer
from wavetank.selftest.conformance.kubelet.fake_runtime import FakeRuntime

_POD_NETWORK = IPv4Address("10.244.0.0")
"""An endpoint may not be a loopback address. Nothing connects to these."""


@define
class Container(FakeContainer):
    """A container whose probes are all commands: the probe's field, and then any handler and port.

    - ``is_unready``: the fault ``lose_readiness`` is in place.
    - ``is_stopping``: the kubelet has sent SIGTERM.
    """

    is_unready: bool = False
    is_stopping: bool = False

    @property
    def pod_uid(self) -> str:
        return str(self.status["labels"]["io.kubernetes.pod.uid"])

    @property
    def responds(self) -> bool:
        """Whether it would answer a request, beyond accepting the connection."""
        hangs = self.does.hangs_after is not None and self.age >= self.does.hangs_after
        return self.answers and self.age >= self.does.responds_after and not hangs

    def live(self) -> None:
        self.exit_if_due()

    def stop(self, seconds: int) -> None:
        self.is_stopping = True
        super().stop(seconds)

    def execute(self, command: list[str], timeout: int) -> int:
        match command:
            case ["readinessProbe", *_] if self.is_unready:
                return 1
            case ["readinessProbe" | "livenessProbe" | "startupProbe", handler, port]:
                return self._probe(handler, port, timeout)
            case _:
                return super().execute(command, timeout)

    def _probe(self, handler: str, port: str, timeout: int) -> int:
        is_other_port = port.isdigit() and self.does.ports and int(port) not in self.does.ports
        if is_other_port or not self.answers:
            return 1
        if handler == "tcpSocket":
            return 0
        if not self.responds:
            self._over.wait(timeout)
            return 1
        return super().execute(["probe"], timeout)


class Runtime(FakeRuntime):
    """Gives each container the behaviour that the test has declared for it."""

    def __init__(self, api: Api, behaviours: Behaviours, disk: Path) -> None:
        self._pulled: dict[str, Behaviour] = {}
        super().__init__(self._pulled, disk)
        self._api = api
        self._behaviours = behaviours
        self._pods: dict[str, Any] = {}

    def run_pod_sandbox(self, asked: Any) -> Any:
        metadata = asked["config"]["metadata"]
        pod = self._api.get("Pod", metadata["namespace"], metadata["name"])
        if pod is None:
            raise LookupError(metadata["name"])
        answer = super().run_pod_sandbox(asked)
        id = answer["pod_sandbox_id"]
        self._pods[id] = decode_object(pod)
        namespaces = asked["config"]["linux"]["security_context"]["namespace_options"]
        address = "" if namespaces.get("network") == "NODE" else str(_POD_NETWORK + int(id))
        networking = {"network": {"ip": address}, "linux": {"namespaces": {"options": namespaces}}}
        self._sandboxes[id] = self._sandboxes[id] | networking
        return answer

    def image_status(self, asked: Any) -> Any:
        image = asked["image"]["image"]
        if not {image, image.removesuffix(":latest")} & set(self._behaviours.missing_images):
            self._pulled[image] = Behaviour()
        return super().image_status(asked)

    def pull_image(self, asked: Any) -> Any:
        if self.image_status(asked) is None:
            raise LookupError(asked["image"]["image"])
        return {"image_ref": asked["image"]["image"]}

    def create_container(self, asked: Any) -> Any:
        answer = super().create_container(asked)
        created = self.containers[answer["container_id"]]
        config = created.config
        behaviour = self._behaviours.of_container(
            self._pods[asked["pod_sandbox_id"]],
            config["metadata"]["name"],
            config["image"]["user_specified_image"],
        )
        container = Container(config, behaviour, created.address, created.status)
        self.containers[answer["container_id"]] = container
        return answer
