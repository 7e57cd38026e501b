"""An API server as a static pod of a real kubelet, which then probes and restarts it.

That kubelet has no kubeconfig, so it registers no Node. The probes are those of kubeadm's manifest.
"""

from __future__ import annotations

import json
import shutil
import time
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path

from tools.real_control_plane import kubelet
from tools.real_control_plane.api import ApiClient
from tools.real_control_plane.commands import CREDENTIALS
from tools.real_control_plane.journal import Journal
from tools.real_control_plane.layout import API_PORT, address_of
from tools.real_control_plane.nodes import boot
from tools.real_nodes.image import STUB_IMAGE
from tools.real_nodes.processes import STATE, in_background
from tools.real_nodes.scenario import Json

_KUBELET_PORT = 10250
_LOADER = "/lib64/ld-linux-x86-64.so.2"


def start_static_pod(host: int, command: list[str], journal: Journal) -> None:
    manifests = STATE / f"manifests{host}"
    manifests.mkdir()
    (manifests / "api.json").write_text(json.dumps(_manifest(host, command)))
    boot(f"cp{host}", host, f"--pod-manifest-path={manifests}")
    in_background(_note_restarts, host, journal)


def _manifest(host: int, command: list[str]) -> Json:
    program = Path(shutil.which(command[0]) or command[0])
    paths = (program, _LOADER, *CREDENTIALS)
    files = {f"file{index}": str(path) for index, path in enumerate(paths)}
    request = {"scheme": "HTTPS", "host": address_of(host), "port": API_PORT, "path": "/livez"}
    probe = {
        "httpGet": request,
        "initialDelaySeconds": kubelet.PROBE_PERIOD_SECONDS,
        "periodSeconds": kubelet.PROBE_PERIOD_SECONDS,
        "timeoutSeconds": kubelet.PROBE_TIMEOUT_SECONDS,
    }
    container = {
        "name": "api",
        "image": STUB_IMAGE,
        "imagePullPolicy": "Never",
        "command": [str(program), *command[1:]],
        "volumeMounts": [{"name": name, "mountPath": path} for name, path in files.items()],
        "startupProbe": probe | {"failureThreshold": kubelet.STARTUP_FAILURES},
        "livenessProbe": probe | {"failureThreshold": kubelet.LIVENESS_FAILURES},
    }
    volumes = [{"name": name, "hostPath": {"path": path}} for name, path in files.items()]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "api", "namespace": "kube-system"},
        "spec": {"hostNetwork": True, "containers": [container], "volumes": volumes},
    }


def _note_restarts(host: int, journal: Journal) -> None:
    client = ApiClient(host, token="", port=_KUBELET_PORT)
    noted: set[tuple[str, str]] = set()
    while True:
        answer = client.ask("GET", "/pods")
        pods = answer.body["items"] if answer.is_ok else None
        for pod in pods or ():
            for stamp, event in set(starts_and_exits(pod)) - noted:
                noted.add((stamp, event))
                journal.note(f"api{host} {event}", datetime.fromisoformat(stamp).timestamp())
        time.sleep(2)


def starts_and_exits(pod: Json) -> Iterator[tuple[str, str]]:
    """Yield the timestamp and the text of each event that a pod's status shows."""
    for status in pod["status"].get("containerStatuses", ()):
        for state in (status["state"], status["lastState"]):
            if running := state.get("running"):
                yield running["startedAt"], "starts"
            if ended := state.get("terminated"):
                yield ended["startedAt"], "starts"
                yield ended["finishedAt"], f"exits with {ended['exitCode']}"
