"""The ports that pods occupy on their node, which the scheduler and the kubelet both check.

Models ``HostPortInfo.CheckConflict`` (k8s.io/kube-scheduler/framework).
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from wavetank.model.api.pod import ContainerPort, Pod
from wavetank.model.machines.container import containers_and_sidecars

WILDCARD_HOST_IPS = frozenset({"", "0.0.0.0"})


def host_ports(pod: Pod) -> list[ContainerPort]:
    """Return the host ports of the pod's containers and sidecars."""
    running = containers_and_sidecars(pod.spec)
    return [port for each in running for port in each.ports if port.host_port]


def has_port_conflict(wanted: Sequence[ContainerPort], used: Iterable[ContainerPort]) -> bool:
    """Return whether a wanted host port is in use on an overlapping host IP."""
    return any(
        port.host_ip == other.host_ip or {port.host_ip, other.host_ip} & WILDCARD_HOST_IPS
        for other in used
        for port in wanted
        if (port.host_port, port.protocol) == (other.host_port, other.protocol)
    )
