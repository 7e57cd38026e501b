"""The first process of a node: it runs containerd, the kubelet and kube-proxy.

Their settings differ from the defaults only where those would change the host or need a privilege
that a user namespace lacks. Probes, status updates and endpoint syncs keep their timing.
"""

from __future__ import annotations

import json
import os
import time
from contextlib import suppress
from pathlib import Path

from tools.real_nodes.image import PAUSE_IMAGE
from tools.real_nodes.processes import KUBECONFIG, STAGE, STATE, shell, spawn, wait_for

_KUBELET_CONFIG = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "featureGates": {"KubeletInUserNamespace": True},  # continue when a sysctl is refused
    "cgroupsPerQOS": False,
    "enforceNodeAllocatable": [],
    "failSwapOn": False,
    "oomScoreAdj": 0,
    "resolvConf": "",
    "makeIPTablesUtilChains": False,
    "volumePluginDir": "/var/lib/volume-plugins",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
}

_PROXY_FLAGS = (
    "--proxy-mode=iptables",
    "--cluster-cidr=10.244.0.0/16",
    "--healthz-bind-address=127.0.0.1:10256",
    # With these, it sets no sysctl (setupConntrack in cmd/kube-proxy/app/server_linux.go).
    "--conntrack-max-per-core=0",
    "--conntrack-tcp-timeout-established=0",
    "--conntrack-tcp-timeout-close-wait=0",
    "--iptables-localhost-nodeports=false",
    "--oom-score-adj=0",
)


def address_of(node: str) -> str:
    return f"10.9.0.1{node[1:]}"


def pod_range_of(node: str) -> str:
    return f"10.244.{node[-1]}.0/24"


def restart_request_of(node: str) -> Path:
    """Return the file whose creation restarts the node's kubelet."""
    return STATE / node / "restart-kubelet"


def run_node(name: str) -> None:
    """Run until killed. The node's disk outlives that, as it outlives a power failure."""
    start_runtime(name)
    identity = (f"--kubeconfig={KUBECONFIG}", f"--hostname-override={name}")
    spawn(f"{name}-kube-proxy", "kube-proxy", *identity, *_PROXY_FLAGS)
    run_kubelet(name, f"--kubeconfig={KUBECONFIG}", f"--node-ip={address_of(name)}")


def start_runtime(name: str) -> None:
    """Mount the node's disk, and start containerd with the stub's images."""
    disk = STATE / name
    _write_configuration(name, disk)
    shell(f"""
        hostname {name}
        echo 1 > /proc/sys/net/ipv4/ip_forward  # of this network namespace
        mkdir -p {disk}/lib {disk}/log /run/containerd
        mount --bind {disk}/lib /var/lib
        mount --bind {disk}/log /var/log
        mount -t tmpfs none /run/containerd
        mount -t tmpfs none /run/netns
        mount --make-rshared /
    """)
    spawn(f"{name}-containerd", "containerd", f"--config={disk}/containerd.toml")
    wait_for("containerd", Path("/run/containerd/containerd.sock").exists)
    shell(f"ctr --namespace k8s.io images import --snapshotter native {STAGE}/images.tar")


def run_kubelet(name: str, *flags: str) -> None:
    """Run until killed, and restart the kubelet on request."""
    identity = (f"--hostname-override={name}", f"--config={STATE / name}/kubelet.json")
    while True:
        kubelet = spawn(f"{name}-kubelet", "kubelet", *identity, *flags)
        while not restart_request_of(name).exists():
            time.sleep(0.2)
            _reap_orphans()
        restart_request_of(name).unlink()
        kubelet.kill()
        kubelet.wait()


def _reap_orphans() -> None:
    with suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass


def _write_configuration(name: str, disk: Path) -> None:
    addresses = {
        "type": "host-local",
        "subnet": pod_range_of(name),
        "routes": [{"dst": "0.0.0.0/0"}],
    }
    network = {"cniVersion": "0.4.0", "name": "pods", "type": "ptp", "ipam": addresses}
    (disk / "cni").mkdir(parents=True, exist_ok=True)
    (disk / "cni/pods.conf").write_text(json.dumps(network))
    (disk / "kubelet.json").write_text(json.dumps(_KUBELET_CONFIG))
    (disk / "containerd.toml").write_text(f"""
        version = 2
        disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.monitor.v1.cgroups"]
        [plugins."io.containerd.grpc.v1.cri"]
        sandbox_image = "{PAUSE_IMAGE}"
        disable_cgroup = true
        disable_apparmor = true
        restrict_oom_score_adj = true
        cni = {{bin_dir = "{STAGE}/debian/usr/lib/cni", conf_dir = "{disk}/cni"}}
        containerd = {{snapshotter = "native"}}
    """)
