"""The warning for a ``replace_node`` that would shrink the control plane."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.hosts import all_hosts
from wavetank.stateful.pass_warnings import warn_at_test

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass


def warn_of_replaced_hosts(
    machine: MachineClass, plane: ControlPlane, nodes: Collection[str]
) -> None:
    """Warn if any of the nodes is a host. It warns at once, as that may be why the test fails."""
    if hosts := ", ".join(each.name for each in all_hosts(plane) if each.name in nodes):
        warn_at_test(
            machine,
            f"replace_node replaces a control-plane host ({hosts}) by a plain node, without an API "
            "server or an etcd member; to replace a host, use hosts.add, etcdctl and hosts.remove",
        )
