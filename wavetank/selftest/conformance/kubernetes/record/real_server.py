"""Runs a real kube-apiserver on a real etcd, on 127.0.0.1, and has what else recorders share.

The server is configured to make no writes of its own, so that resourceVersions count the client's
writes. It uses the model's address ranges. It is stopped and its files are removed at the end of
the block.
"""

from __future__ import annotations

import json
import re
import secrets
import shutil
import socket
import ssl
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, nullcontext, suppress
from http.client import HTTPException, HTTPResponse, HTTPSConnection
from pathlib import Path
from socketserver import BaseServer
from threading import Thread
from typing import Any

from attrs import frozen

from wavetank.core.errors import BadInput, truncate_name
from wavetank.core.servers.kubeconfigs import build_kubeconfig
from wavetank.model.api.kind_table import KINDS
from wavetank.model.apiserver.admission.config import ALL_ORDERED_PLUGINS
from wavetank.model.apiserver.range_allocator import SERVICE_CIDRS
from wavetank.programs.etcd import server as etcd
from wavetank.programs.processes.launcher import Process, free_ports, run_program
from wavetank.selftest.conformance.kubernetes.recording import parse_admission_plugins
lazy from wavetank.selftest.conformance.kubernetes.record.etcd_proxy import EtcdProxy

TIMEOUT_SECONDS = 120

KIND_BY_PLURAL = {row.plural: kind for kind, row in KINDS.items()}
SCHEDULER_CONFIG = {
    "apiVersion": "kubescheduler.config.k8s.io/v1",
    "kind": "KubeSchedulerConfiguration",
}
_SCHEDULER_SCORE_PATTERN = re.compile(
    r'scored node for pod" .*?pod="\w+/(.+?)" plugin="(\w+)" node="(.+?)" score=(\d+)'
)


@frozen
class RealApiServer:
    """A running kube-apiserver.

    - ``port``, ``certificate``: its port and the file with its certificate.
    - ``token``: the administrator's bearer token.
    - ``release``: its release, such as ``1.34``.
    - ``plugins``: changes to the default admission plugins, such as ``+ServiceAccount -Priority``.
    - ``proxy``: the proxy in front of its etcd, if any.
    - ``refusing_url``: a URL that refuses connections, for webhooks that are down.
    """

    port: int
    token: str
    certificate: str
    release: str
    plugins: str = ""
    proxy: Any = None
    refusing_url: str = ""

    def connect(self) -> HTTPSConnection:
        """Return a new connection."""
        context = ssl.create_default_context(cafile=self.certificate)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # the certificate is self-signed
        return HTTPSConnection("127.0.0.1", self.port, timeout=TIMEOUT_SECONDS, context=context)

    def kubeconfig(self, address: str = "") -> Path:
        """Write a kubeconfig file for this server, or for a proxy to it at ``address``."""
        address = address or f"https://127.0.0.1:{self.port}"
        authority = Path(self.certificate).read_text(encoding="ascii")
        config = build_kubeconfig(address, authority=authority, token=self.token)
        path = Path(self.certificate).with_name("kubeconfig")
        path.write_text(json.dumps(config))
        return path

    @property
    def headers(self) -> dict[str, str]:
        """The headers that every request needs."""
        return {"Authorization": f"Bearer {self.token}", "Accept": "application/json"}

    def request(
        self,
        connection: HTTPSConnection,
        method: str,
        target: str,
        body: str | None = None,
        content_type: str = "application/json",
    ) -> HTTPResponse:
        """Send a request as the administrator, and return the response with its body unread."""
        connection.request(method, target, body, self.headers | {"Content-Type": content_type})
        return connection.getresponse()


def binary_release(binary: str) -> str:
    """Return the release that the binary reports, such as ``1.34``. Raises ``BadInput``."""
    if shutil.which(binary) is None:
        raise BadInput(f"--record {truncate_name(binary)}: not found or not executable")
    found = re.match(r"Kubernetes v(1\.\d+)", run_program(binary, "--version", check=False))
    if found is None:
        raise BadInput(f"--record {truncate_name(binary)}: expected a kube-apiserver binary")
    return found[1]


@contextmanager
def run_api_server(
    binary: str,
    etcd_binary: str | None = None,
    *options: str,
    plugins: str = "",
    proxied: bool = False,
) -> Iterator[RealApiServer]:
    """Start a new server, wait until it is ready, and stop it at the end of the block."""
    release = binary_release(binary)
    if shutil.which("openssl") is None:
        raise BadInput(
            "--record needs the openssl command to generate the service account signing key"
        )
    with (
        tempfile.TemporaryDirectory(prefix="wavetank-apiserver-") as folder,
        etcd.run_etcd(etcd.find_binary(etcd_binary), "--unsafe-no-fsync") as store,
        _start_etcd_proxy(store.address) if proxied else nullcontext() as proxy,
        socket.socket() as reserved,
    ):
        reserved.bind(("127.0.0.1", 0))  # it never listens, and no other program can
        refusing_url = f"https://127.0.0.1:{reserved.getsockname()[1]}"
        (port,) = free_ports(1)
        certificate = f"{folder}/apiserver.crt"
        server = RealApiServer(
            port, secrets.token_hex(), certificate, release, plugins, proxy, refusing_url
        )
        command = [binary, *prepare_server(server, folder, (proxy or store).address), *options]
        with Process("kube-apiserver", command, Path(folder, "log")) as process:
            process.wait_until(lambda: is_ready(server), TIMEOUT_SECONDS, interval=0.3)
            time.sleep(1)  # it creates its default objects after it reports ready
            yield server


def _start_etcd_proxy(etcd_address: str) -> closing[Any]:
    try:
        return closing(EtcdProxy(etcd_address))
    except ImportError:
        raise BadInput(
            "these cases need gRPC, which is not installed: pip install grpcio"
        ) from None


def prepare_server(server: RealApiServer, folder: str, etcd_address: str) -> list[str]:
    """Write the server's token and signing key into ``folder``, and return its flags."""
    Path(folder, "tokens").write_text(f"{server.token},admin,1,system:masters\n")
    run_program("openssl", "genrsa", "-out", f"{folder}/key", "2048")
    networks = [SERVICE_CIDRS["IPv4"]] if server.release == "1.20" else SERVICE_CIDRS.values()
    disabled_plugins = [
        name for name in ALL_ORDERED_PLUGINS if name not in parse_admission_plugins(server.plugins)
    ]
    return [
        f"--etcd-servers=http://{etcd_address}",
        "--etcd-compaction-interval=0",
        "--bind-address=127.0.0.1",
        "--advertise-address=127.0.0.1",
        f"--secure-port={server.port}",
        f"--cert-dir={folder}",
        f"--token-auth-file={folder}/tokens",
        "--anonymous-auth=false",
        f"--service-account-key-file={folder}/key",
        f"--service-account-signing-key-file={folder}/key",
        "--service-account-issuer=https://kubernetes.default.svc",
        f"--service-cluster-ip-range={','.join(networks)}",
        "--allow-privileged",
        f"--disable-admission-plugins={','.join(disabled_plugins)}",
        "--enable-priority-and-fairness=false",
        "--endpoint-reconciler-type=none",
        "--feature-gates=APIServerIdentity=false",
    ]


def is_ready(server: RealApiServer) -> bool:
    """Return whether the server answers its readiness check."""
    with suppress(OSError, HTTPException), closing(server.connect()) as connection:
        return server.request(connection, "GET", "/readyz").status == 200
    return False


def require_programs(folder: Path, *names: str, flag: str = "--record") -> None:
    """Raise ``BadInput`` unless the folder given with ``flag`` contains these programs."""
    for name in names:
        if not (folder / name).is_file():
            raise BadInput(f"{flag} {folder}: expected a directory that contains the {name} binary")


@contextmanager
def serve_in_thread(server: BaseServer) -> Iterator[None]:
    """Handle the server's requests until the end of the block, and then close it."""
    with server:
        Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


def collect_scheduler_scores(scores: dict[str, Any], log: str) -> None:
    """Add the scores in a part of a kube-scheduler's log, by pod, node and plugin."""
    for pod, plugin, node, points in _SCHEDULER_SCORE_PATTERN.findall(log):
        scores.setdefault(pod, {}).setdefault(node, {})[plugin] = int(points)
