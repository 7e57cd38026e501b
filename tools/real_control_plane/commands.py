"""The command line of each component, wired as in the manifests that kubeadm 1.34 generates.

Unlike there, etcd has no TLS, no fsync and a small quota, and only five controllers run.
"""

from __future__ import annotations

from pathlib import Path

from tools.real_control_plane.layout import (
    API_PORT,
    CLIENT_PORT,
    RECORDER_ADDRESS,
    Layout,
    Process,
    address_of,
)
from tools.real_nodes.credentials import write_kubeconfig, write_token_file
from tools.real_nodes.processes import KUBECONFIG, STATE, shell

QUOTA_BYTES = 96 * 2**20

_LOCAL_MEMBER = f"http://127.0.0.1:{CLIENT_PORT}"
_CONTROLLERS = "deployment,replicaset,serviceaccount,nodelifecycle,taint-eviction-controller"
_KEY = STATE / "key"
_CERTIFICATE = STATE / "certificate"
_TOKENS = STATE / "tokens"

CREDENTIALS = (_KEY, _CERTIFICATE, _TOKENS)
"""The files that an API server reads."""


def data_directory(member: int) -> Path:
    return STATE / f"etcd{member}"


def _kubeconfig(host: int) -> Path:
    return STATE / f"kubeconfig{host}"


def write_credentials(layout: Layout) -> str:
    """Write the files that the commands name. Return the administrator's token."""
    shell(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=api"
        f" -keyout {_KEY} -out {_CERTIFICATE} 2>/dev/null"
    )
    token = write_token_file(_TOKENS)
    for host in layout.hosts:
        write_kubeconfig(_kubeconfig(host), f"https://{address_of(host)}:{API_PORT}", token)
    write_kubeconfig(KUBECONFIG, f"https://{RECORDER_ADDRESS}:{API_PORT}", token)
    return token


class Commands:
    def __init__(self, layout: Layout) -> None:
        self._layout = layout
        self._joined: dict[int, str] = {}

    def join(self, member: int, initial_cluster: str) -> None:
        """Make a member join the existing cluster, when it starts without data."""
        self._joined[member] = initial_cluster

    def of(self, process: Process) -> list[str]:
        if process.component == "etcd":
            return self._etcd(process.host)
        if process.component == "api":
            return self._api_server(process.host)
        client = [f"--kubeconfig={_kubeconfig(process.host)}", "--secure-port=0", "--leader-elect"]
        if process.component == "manager":
            return ["kube-controller-manager", *client, f"--controllers={_CONTROLLERS}"]
        return ["kube-scheduler", *client]

    def _etcd(self, member: int) -> list[str]:
        layout = self._layout
        return [
            "etcd",
            f"--name=etcd{member}",
            f"--data-dir={data_directory(member)}",
            f"--listen-client-urls={_LOCAL_MEMBER},{layout.client_url(member)}",
            f"--advertise-client-urls={layout.client_url(member)}",
            f"--listen-peer-urls={layout.peer_url(member)}",
            f"--initial-advertise-peer-urls={layout.peer_url(member)}",
            f"--initial-cluster={self._joined.get(member, layout.initial_cluster)}",
            f"--initial-cluster-state={'existing' if member in self._joined else 'new'}",
            "--snapshot-count=10000",
            "--experimental-initial-corrupt-check",
            "--experimental-watch-progress-notify-interval=5s",
            f"--quota-backend-bytes={QUOTA_BYTES}",
            "--unsafe-no-fsync",
        ]

    def _api_server(self, host: int) -> list[str]:
        servers = [_LOCAL_MEMBER]
        if self._layout.topology == "external":
            servers = [self._layout.client_url(member) for member in self._layout.hosts]
        return [
            "kube-apiserver",
            f"--etcd-servers={','.join(servers)}",
            f"--advertise-address={address_of(host)}",
            f"--bind-address={address_of(host)}",
            f"--tls-cert-file={_CERTIFICATE}",
            f"--tls-private-key-file={_KEY}",
            f"--token-auth-file={_TOKENS}",
            "--authorization-mode=Node,RBAC",
            "--service-cluster-ip-range=10.96.0.0/16",
            f"--service-account-key-file={_CERTIFICATE}",
            f"--service-account-signing-key-file={_KEY}",
            "--service-account-issuer=https://cluster.invalid",
        ]
