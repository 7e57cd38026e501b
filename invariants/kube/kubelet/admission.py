"""Kubelet admission: the pods that run on a node fit on it.

Source: Kubernetes documentation (Assigning Pods to Nodes).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import always
from wavetank.invariants.kube.oracle.state import machines
from wavetank.model.api.quantity import format_resource_quantity
from wavetank.model.machines.machine import Machine


@always(
    "kube",
    source="pkg/kubelet/lifecycle: admission",
    each=machines,
)
def kubelet_running_pods_fit_allocatable(name: str, machine: Machine) -> Iterator[str]:
    """The requests of the pods that run on a node never exceed its allocatable resources."""
    admitted = (each for each in machine.pods.values() if each.removed_at is None)
    running = [each for each in admitted if each.state != "stopped"]
    total = {"pods": len(running)}
    for each in running:
        for resource, amount in each.requests.items():
            total[resource] = total.get(resource, 0) + amount
    for resource, amount in total.items():
        allocatable = machine.node.status.allocatable.get(resource, 0)
        if amount > allocatable:
            yield (
                f"node {name} is overcommitted: its running pods request "
                f"{resource}={format_resource_quantity(resource, amount)}, but allocatable is "
                f"{resource}={format_resource_quantity(resource, allocatable)}"
            )
