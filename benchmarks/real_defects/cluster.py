"""One namespace of a real API server, with controllers behind a proxy that injects faults.

There is no kubelet; a case sets the status of its pods.
"""

from __future__ import annotations

import json
import secrets
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Lock
from typing import Any, Self

from wavetank.model.api.kind_table import KINDS
from wavetank.programs.kubernetes.releases import KubernetesRelease
from wavetank.programs.processes.launcher import Process
from wavetank.selftest.conformance.cluster.proxy import FaultInjectingProxy
from wavetank.selftest.conformance.kubernetes.record.real_server import (
    RealApiServer,
    serve_in_thread,
)
from wavetank.selftest.conformance.recorder import control_plane_process

REACTION_SECONDS, STALL_SECONDS, TIMEOUT_SECONDS = 3, 30, 90

POD_SPEC = {"containers": [{"name": "main", "image": "web:1"}]}

_UNDECODABLE_EVENT = b"\0\0\0\1\xff\n"
"""Neither JSON nor protobuf, so that a reflector ends its watch and relists."""


class FaultProxy(FaultInjectingProxy):
    """Counts ``requests``, and keeps back the events of the kinds in ``held``.

    Requests have names such as ``change Job/status``. ``hooks`` is by name and count. A hook gets
    the path and body, and returns whether the request passes; if not, the response is 503.
    """

    def __init__(self, behind: RealApiServer) -> None:
        super().__init__(behind)
        self.requests = Counter[str]()
        self.hooks: dict[tuple[str, int], Callable[[bytes], bool]] = {}
        self.held: dict[str, list[tuple[Any, bytes]]] = {}
        self.lock = Lock()

    def lets_pass(self, request: str, text: bytes) -> bool:
        with self.lock:
            self.requests[request] += 1
            hook = self.hooks.pop((request, self.requests[request]), None)
        return hook is None or hook(text)

    def tell(self, stream: Any, kind: str, event: bytes) -> None:
        with self.lock:
            if kind in self.held:
                self.held[kind].append((stream, event))
            else:
                stream.write(event)


class Cluster(ExitStack):
    """A new namespace and its programs. Without ``has_trigger``, no fault is injected."""

    def __init__(
        self, server: RealApiServer, release: KubernetesRelease, *, has_trigger: bool
    ) -> None:
        super().__init__()
        self.server, self.release, self.has_trigger = server, release, has_trigger
        self.namespace = f"case-{secrets.token_hex(4)}"
        self.proxy = FaultProxy(server)
        self._kinds = {"Pod"}

    def __enter__(self) -> Self:
        self.enter_context(serve_in_thread(self.proxy))
        self.send("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        self.callback(self._clear)
        return self

    def _clear(self) -> None:
        for kind in self._kinds | {"ReplicaSet", "Job", "ResourceClaim"}:
            for each in self.objects(kind):
                self.patch(kind, name_of(each), metadata={"finalizers": None})
                self.delete(kind, name_of(each))

    def folder(self) -> Path:
        """Return a new temporary folder."""
        return Path(self.enter_context(TemporaryDirectory()))

    def start(self, controllers: str = "", *, is_proxied: bool = True) -> Process:
        """Start these controllers, or the scheduler, and wait for their informers."""
        proxy = self.proxy if is_proxied else FaultProxy(self.server)
        if not is_proxied:
            self.enter_context(serve_in_thread(proxy))
        folder, before = self.folder(), proxy.requests.copy()
        kubeconfig = self.server.kubeconfig(proxy.address).rename(folder / "kubeconfig")
        flags = [f"--kubeconfig={kubeconfig}", "--kube-api-content-type=application/json"]
        flags += [f"--controllers={controllers}"] if controllers else []
        program = self.release.controller_manager if controllers else self.release.scheduler
        process = self.enter_context(control_plane_process(program, folder, *flags))
        wait_for(lambda: (proxy.requests - before).keys() - {"get "})
        time.sleep(REACTION_SECONDS * (2 if "garbagecollector" in controllers else 1))
        return process

    # Requests.

    def send(self, method: str, path: str, body: Any = None) -> Any:
        """Send a request past the proxy. Return the response's body, or None for 404."""
        form = "application/merge-patch+json" if method == "PATCH" else "application/json"
        with closing(self.server.connect()) as connection:
            headers = self.server.headers | {"Content-Type": form}
            connection.request(method, path, body and json.dumps(body), headers)
            response = connection.getresponse()
            answer = json.load(response)
        if response.status >= 400 and response.status != 404:
            raise RuntimeError(f"{method} {path}: {answer['message']}")
        return None if response.status == 404 else answer

    def _path(self, kind: str) -> str:
        row = KINDS[kind]
        scope = f"/namespaces/{self.namespace}" if row.namespaced else ""
        return (
            f"/{'apis' if '/' in row.api_version else 'api'}/{row.api_version}{scope}/{row.plural}"
        )

    def create(self, kind: str, name: str, spec: Any = None, **metadata: Any) -> Any:
        self._kinds.add(kind)
        body = {"metadata": {"name": name, **metadata}, "spec": spec}
        return self.send("POST", self._path(kind), body)

    def get(self, kind: str, name: str) -> Any:
        return self.send("GET", f"{self._path(kind)}/{name}")

    def status(self, kind: str, name: str) -> Any:
        return self.get(kind, name).get("status", {})

    def objects(self, kind: str) -> list[Any]:
        return (self.send("GET", self._path(kind)) or {}).get("items", [])

    def patch(self, kind: str, name: str, **fields: Any) -> Any:
        subresource = "/status" if "status" in fields else ""
        return self.send("PATCH", f"{self._path(kind)}/{name}{subresource}", fields)

    def delete(self, kind: str, name: str, policy: str = "Background") -> None:
        options = {"gracePeriodSeconds": 0, "propagationPolicy": policy}
        self.send("DELETE", f"{self._path(kind)}/{name}", options)

    def add_node(self, name: str) -> None:
        self.create("Node", name)
        self.patch("Node", name, spec={"taints": None})
        self.patch("Node", name, status={"allocatable": {"pods": "9"}})

    def make_ready(self, pod: str) -> None:
        now = time.strftime("%FT%TZ", time.gmtime())
        ready = {"type": "Ready", "status": "True", "lastTransitionTime": now}
        status = {"phase": "Running", "podIP": "10.1.0.1", "conditions": [ready]}
        self.patch("Pod", pod, status=status)

    # Faults.

    @contextmanager
    def lagging_watch(self, kind: str, *, is_broken: bool = False) -> Iterator[None]:
        """Delay a kind's events until the end of the block, or drop them and force a relist."""
        if self.has_trigger:
            self.proxy.held[kind] = []
        yield
        pause()
        with self.proxy.lock:
            events = self.proxy.held.pop(kind, [])
            for stream, event in dict(events).items() if is_broken else events:
                stream.write(_UNDECODABLE_EVENT if is_broken else event)

    def deliver_one(self, kind: str) -> None:
        """Deliver the oldest event of a lagging watch, if there is one."""
        with self.proxy.lock:
            if events := self.proxy.held.get(kind):
                stream, event = events.pop(0)
                stream.write(event)

    def before(self, request: str, act: Callable[[], object], nth: int = 1) -> None:
        """Call ``act`` just before the nth such request from now on, also in a control run."""

        def hook(_: bytes) -> bool:
            act()
            return True

        self.proxy.hooks[request, self.proxy.requests[request] + nth] = hook

    def fail_next(self, request: str, *, takes_effect: bool = False) -> None:
        """Answer the next such request with 503. A POST or PUT can take effect nonetheless."""

        def hook(text: bytes) -> bool:
            if takes_effect:
                path, brace, body = text.decode().partition("{")
                method = "POST" if request.startswith("create") else "PUT"
                self.send(method, path, json.loads(brace + body))
            return False

        if self.has_trigger:
            self.proxy.hooks[request, self.proxy.requests[request] + 1] = hook

    def keeps_sending(self, request: str) -> bool:
        """Return whether the programs still send this request after some time to settle."""
        time.sleep(3 * REACTION_SECONDS)
        before = self.proxy.requests[request]
        pause()
        return self.proxy.requests[request] > before


Case = Callable[[Cluster], bool]
"""Plays a scenario, and returns whether the symptom is there."""


def name_of(obj: Any) -> str:
    return obj["metadata"]["name"]


def pause() -> None:
    """Give the programs time to react."""
    time.sleep(REACTION_SECONDS)


def wait_for(condition: Callable[[], Any], seconds: float = TIMEOUT_SECONDS) -> Any:
    """Return the first true value of a condition. Raises ``TimeoutError``."""
    until = time.monotonic() + seconds
    while not (value := condition()):
        if time.monotonic() > until:
            code = condition.__code__
            raise TimeoutError(f"timed out at {Path(code.co_filename).name}:{code.co_firstlineno}")
        time.sleep(0.7)
    return value


def stays(condition: Callable[[], Any], seconds: float = STALL_SECONDS) -> bool:
    """Return whether a condition holds for so long."""
    try:
        return not wait_for(lambda: not condition(), seconds)
    except TimeoutError:
        return True
