"""``cluster.kubectl``: each method runs the real kubectl. ``Kubectl`` documents them."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from tools.real_cluster.api import Json
from tools.real_cluster.cluster import RealCluster
from tools.real_cluster.manifests import check_supported, read_objects, redirected
from tools.real_cluster.state import RealState
from tools.real_cluster.unsupported import Substitute, unsupported
from wavetank import BadInput
from wavetank.model.api.kind_names import built_in_kind_for
from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.meta import KubeObject
from wavetank.model.apiserver.requests import Response
from wavetank.programs.processes.launcher import Process
from wavetank.stateful.clients.kubectl.kubectl import Kubectl

_WORKLOAD_KINDS = ("Deployment", "StatefulSet", "DaemonSet")

_CODES = {
    "BadRequest": 400,
    "Forbidden": 403,
    "NotFound": 404,
    "AlreadyExists": 409,
    "Conflict": 409,
    "Invalid": 422,
    "TooManyRequests": 429,
    "InternalError": 500,
    "ServiceUnavailable": 503,
    "Timeout": 504,
}
"""kubectl prints only the reason of a response."""

STALLED_ROLLOUT_SECONDS = 1800


class _Target(NamedTuple):
    kind: str
    namespace: str
    name: str

    @property
    def arguments(self) -> tuple[str, str]:
        return f"{self.kind}/{self.name}", f"--namespace={self.namespace}"


class RealKubectl(Substitute):
    """As in the model, a call returns False if it fails or changes nothing."""

    original = Kubectl

    def __init__(self, cluster: RealCluster, test_file: Path) -> None:
        self.last_error: Response | None = None
        self._cluster = cluster
        self._test_file = test_file
        self._applied: set[_Target] = set()
        self._rejections: list[str] = []
        self._drains: dict[str, Process] = {}
        self._command = (
            str(cluster.programs / "kubectl"),
            f"--kubeconfig={cluster.kubeconfig}",
            f"--cache-dir={cluster.folder}/kubectl",
        )

    def apply(self, manifest: Any) -> bool:
        objects = read_objects(manifest, self._test_file)
        targets = list(map(_target_of, objects))
        self._applied.update(targets)
        before = list(map(self._content, targets))
        text = "\n".join(map(self._to_json, objects))
        # Both features download and parse the OpenAPI schema, which takes longer than the call.
        self._run("apply", "--validate=false", "--openapi-patch=false", "-f", "-", stdin=text)
        after = list(map(self._content, targets))
        for obj, target, stored in zip(objects, targets, after, strict=True):
            if stored and target.kind == "Node" and target.name not in self._cluster.nodes:
                self._cluster.start_node(obj)
        return self.last_error is None and (after != before or None in before)

    def patch(
        self,
        obj: str | KubeObject,
        patch: Any,
        namespace: str | None = None,
        *,
        type: str = "strategic",
        subresource: str = "",
    ) -> bool:
        if subresource == "resize":
            unsupported("resizing a pod")
        target = self._resolve(obj, namespace)
        if type == "strategic" and target.kind not in KINDS:
            type = "merge"
        flags = f"--type={type}", f"--subresource={subresource}", f"--patch={self._to_json(patch)}"
        output = self._run("patch", *target.arguments, *flags)
        return self.last_error is None and "(no change)" not in output

    def delete(
        self,
        obj: str | KubeObject,
        *,
        force: bool = False,
        namespace: str | None = None,
        cascade: str = "background",
    ) -> bool:
        flags = "--wait=false", f"--force={force}", f"--cascade={cascade}"
        return self._change(self._resolve(obj, namespace), "delete", *flags)

    def scale(
        self, workload: str | KubeObject, replicas: int, namespace: str | None = None
    ) -> bool:
        return self._change(self._resolve(workload, namespace), "scale", f"--replicas={replicas}")

    def set_image(
        self, workload: str | KubeObject, image: str, namespace: str | None = None
    ) -> bool:
        edit = {"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": image}
        return self.patch(workload, [edit], namespace, type="json")

    def rollout_restart(self, workload: str | KubeObject, namespace: str | None = None) -> bool:
        return self._change(self._resolve(workload, namespace), "rollout", "restart")

    def rollout_undo(
        self, workload: str | KubeObject, namespace: str | None = None, *, to_revision: int = 0
    ) -> bool:
        target = self._resolve(workload, namespace)
        return self._change(target, "rollout", "undo", f"--to-revision={to_revision}")

    def rollout_status(
        self,
        workload: str | KubeObject,
        namespace: str | None = None,
        *,
        timeout: int | None = None,
    ) -> bool:
        seconds = STALLED_ROLLOUT_SECONDS if timeout is None else max(timeout, 1)  # 0 is forever
        target = self._resolve(workload, namespace)
        self._run("rollout", "status", *target.arguments, f"--timeout={seconds}s")
        return self.last_error is None

    def evict(self, pod: str | KubeObject, namespace: str | None = None) -> bool:
        target = self._resolve(pod, namespace, ("Pod",))
        path = f"/api/v1/namespaces/{target.namespace}/pods/{target.name}/eviction"
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": target.name}}
        self._run("create", f"--raw={path}", "-f", "-", stdin=json.dumps(body))
        return self.last_error is None

    def cordon(self, node: str | KubeObject) -> bool:
        return self._change(self._resolve(node, None, ("Node",)), "cordon")

    def uncordon(self, node: str | KubeObject) -> bool:
        target = self._resolve(node, None, ("Node",))
        if drain := self._drains.pop(target.name, None):
            drain.kill()
        return self._change(target, "uncordon")

    def drain(
        self, node: str | KubeObject, *, force: bool = True, delete_emptydir_data: bool = True
    ) -> bool:
        name = self._resolve(node, None, ("Node",)).name
        self.cordon(node)
        arguments = ["drain", name, "--ignore-daemonsets", f"--force={force}"]
        arguments.append(f"--delete-emptydir-data={delete_emptydir_data}")
        if self.last_error is None and not (force and delete_emptydir_data):
            self._run(*arguments, "--dry-run=client")
        is_draining = name in self._drains and self._drains[name].exit_code is None
        if self.last_error is not None or is_draining:
            return False
        drain = Process("kubectl", [*self._command, *arguments], self._cluster.folder / "drain.log")
        self._drains[name] = self._cluster.stack.enter_context(drain)
        return True

    @contextmanager
    def expect_rejection(self, message: str = "") -> Iterator[None]:
        earlier = len(self._rejections)
        yield
        found = self._rejections[earlier:]
        if not any(message in each for each in found):
            raise AssertionError(f"expected a rejection with {message!r}, found {found}")

    def _to_json(self, value: Any) -> str:
        check_supported(value)
        return json.dumps(redirected(value, self._cluster.webhook_server), default=_timestamp)

    def _run(self, *arguments: str, stdin: str = "") -> str:
        """Run kubectl, set ``last_error``, and return the output."""
        self._cluster.step += 1
        command = [*self._command, *arguments]
        done = subprocess.run(command, input=stdin, text=True, capture_output=True, check=False)
        self.last_error = None
        if done.returncode:
            self.last_error = error = _parse_error(done.stderr.strip())
            self._rejections.append(f"{error.code} {error.reason}: {error.message}")
        return done.stdout

    def _change(self, target: _Target, *arguments: str) -> bool:
        before = self._content(target)
        self._run(*arguments, *target.arguments)
        return self.last_error is None and self._content(target) != before

    def _content(self, target: _Target) -> Json | None:
        """Return an object without the fields that controllers keep changing."""
        obj = self._cluster.api.get(*target) if self._cluster.is_api_up else None
        if obj is not None:
            obj.pop("status", None)
            del obj["metadata"]["resourceVersion"]
        return obj

    def _resolve(
        self, obj: str | KubeObject, namespace: str | None, kinds: tuple[str, ...] = _WORKLOAD_KINDS
    ) -> _Target:
        """Find ``web``, ``shop/web`` or ``service/web``; as in the model, in any namespace."""
        if not isinstance(obj, str):
            return _Target(obj.kind, obj.metadata.namespace or "default", obj.metadata.name)
        prefix, _, name = obj.rpartition("/")
        if kind := built_in_kind_for(prefix) or self._applied_kind(prefix):
            kinds = (kind,)
        elif prefix:
            namespace = prefix
        matches = [
            each
            for each in self._applied
            if each.kind in kinds and each.name == name and namespace in (None, each.namespace)
        ]
        if not matches and self._cluster.is_api_up:
            state = RealState(self._cluster)
            found = (state.get(each, name, namespace=namespace) for each in kinds)
            matches = [self._resolve(each, None) for each in found if each is not None]
        if not matches and len(kinds) == 1:
            return _Target(kinds[0], namespace or "default", name)
        if len(matches) != 1:
            raise BadInput(f"expected one object named {obj!r}, found {len(matches)}")
        return matches[0]

    def _applied_kind(self, resource: str) -> str | None:
        for kind in sorted({each.kind for each in self._applied}):
            if resource.lower() in (kind.lower(), kind.lower().partition(".")[0]):
                return kind
        return None


def _target_of(obj: Json) -> _Target:
    kind = obj["kind"]
    if kind not in KINDS:
        kind = f"{kind}.{obj['apiVersion'].partition('/')[0]}"
    metadata = obj["metadata"]
    return _Target(kind, metadata.get("namespace") or "default", metadata.get("name", ""))


def _timestamp(value: Any) -> str:
    """Undo PyYAML's parsing of an unquoted timestamp."""
    return str(value.isoformat())


def _parse_error(message: str) -> Response:
    """The forms are those of k8s.io/kubectl/pkg/cmd/util/helpers.go, checkErr."""
    reason = ""
    if found := re.search(r"^Error from server \((\w+)\)", message, re.MULTILINE):
        reason = found[1]
    elif re.search(r"^The .+ is invalid", message, re.MULTILINE):
        reason = "Invalid"
    return Response(_CODES.get(reason, 0), reason, message)
