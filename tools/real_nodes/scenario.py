"""A scenario: one workload behind the Service ``web``, and what happens to it.

It has no expected result, because the real nodes supply that.
"""

from __future__ import annotations

import hashlib
import json
from dataclasses import asdict, dataclass, field
from typing import Any

Json = dict[str, Any]

NAME = "web"
"""The name of the workload and of its Service."""

PORT = 8080
CLIENT_NODE = "n1"
NODES = ("n1", "n2", "n3")

WORKLOAD_VERBS = ("set_image", "restart", "scale", "delete_pod", "force_delete_pod")
NODE_VERBS = ("drain", "crash", "boot", "cut", "heal", "restart_kubelet")
BEHAVIOUR_KEYS = (
    "opens_after",
    "ports",
    "hangs_after",
    "ends_after",
    "exit_code",
    "stops_in",
    "closes_on_sigterm",
)


@dataclass(frozen=True)
class Scenario:
    """The input of a real run and of a simulated one.

    - ``seconds``: how long it is observed.
    - ``pod``: the spec of the workload's pods.
    - ``steps``: ``[second, verb, argument...]``. ``set_image`` changes the first container.
      ``delete_pod`` takes the oldest pod, or a StatefulSet's first, that is not terminating.
    - ``behaviours``: what the containers of an image do. A key without a tag covers all tags.
    - ``workload``, ``service``: further fields of their specs.
    - ``others``: further objects, such as a PodDisruptionBudget.
    - ``cold``: the workload is created at second 0. Otherwise it is ready by then.
    """

    name: str
    seconds: int
    pod: Json
    steps: list[list[Any]] = field(default_factory=list)
    behaviours: dict[str, Json] = field(default_factory=dict)
    kind: str = "Deployment"
    workload: Json = field(default_factory=dict)
    service: Json = field(default_factory=dict)
    others: list[Json] = field(default_factory=list)
    cold: bool = False

    def __post_init__(self) -> None:
        for second, verb, *_ in self.steps:
            if verb not in WORKLOAD_VERBS + NODE_VERBS:
                verbs = ", ".join(WORKLOAD_VERBS + NODE_VERBS)
                raise ValueError(f"unknown verb {verb!r}; expected one of {verbs}")
            if not 0 <= second <= self.seconds:
                raise ValueError(f"{verb} at second {second}: expected 0 to {self.seconds}")
        for image, behaviour in self.behaviours.items():
            for key in sorted(behaviour.keys() - BEHAVIOUR_KEYS):
                keys = ", ".join(BEHAVIOUR_KEYS)
                raise ValueError(f"{image}: unknown behaviour {key!r}; expected one of {keys}")
            if len(behaviour.get("ports", [PORT])) != 1:
                raise ValueError(f"{image}: expected exactly one port")

    @property
    def digest(self) -> str:
        """Identify the content, so that a recording of an edited scenario is noticed."""
        text = json.dumps(asdict(self) | {"name": ""}, sort_keys=True)
        return hashlib.sha256(text.encode()).hexdigest()[:12]

    @property
    def containers(self) -> list[Json]:
        return [*self.pod.get("initContainers", ()), *self.pod["containers"]]

    @property
    def images(self) -> list[str]:
        later = [step[2] for step in self.steps if step[1] == "set_image"]
        return list(dict.fromkeys([*(each["image"] for each in self.containers), *later]))

    @property
    def node_steps(self) -> list[list[Any]]:
        return [step for step in self.steps if step[1] in NODE_VERBS]

    def behaviour_of(self, image: str) -> Json:
        declared = self.behaviours.get(image, self.behaviours.get(image.partition(":")[0], {}))
        return {"ports": [PORT], **declared}

    def service_manifest(self) -> Json:
        spec = {"selector": {"app": NAME}, "ports": [{"port": 80, "targetPort": PORT}]}
        return _manifest("v1", "Service", spec | self.service)

    def workload_manifest(self) -> Json:
        template = {"metadata": {"labels": {"app": NAME}}, "spec": self.pod}
        spec = {"selector": {"matchLabels": {"app": NAME}}, "template": template}
        return _manifest("apps/v1", self.kind, spec | self.workload)


def _manifest(version: str, kind: str, spec: Json) -> Json:
    copy = json.loads(json.dumps(spec))
    return {"apiVersion": version, "kind": kind, "metadata": {"name": NAME}, "spec": copy}
