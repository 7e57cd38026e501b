"""Effective resource requests of a pod: the amounts reserved for it on its node.

Models ``PodRequests`` (component-helpers/resource/helpers.go). Amounts are integers: cpu in
millicores, memory in bytes.
"""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.api.pod import PodSpec
from wavetank.model.frozen_map import FrozenMap


def effective_requests(spec: PodSpec) -> FrozenMap[str, int]:
    """Return the pod's effective requests, by resource.

    Each is the larger of two sums: all containers plus all sidecars, and any one init container
    plus the sidecars before it. A pod-level request replaces that value. The runtime's overhead is
    then added.
    """
    containers = spec.containers
    is_simple = not spec.init_containers and spec.resources is None and not spec.overhead
    if is_simple and len(containers) == 1:
        return containers[0].requests
    running: dict[str, int] = {}
    for container in containers:
        _add_resources(running, container.requests)
    sidecars: dict[str, int] = {}
    init_peak: dict[str, int] = {}
    for container in spec.init_containers:
        concurrent = dict(sidecars)
        _add_resources(concurrent, container.requests)
        if container.restart_policy == "Always":
            sidecars = concurrent
        for name, amount in concurrent.items():
            init_peak[name] = max(init_peak.get(name, 0), amount)
    _add_resources(running, sidecars)
    total = {
        name: max(running.get(name, 0), init_peak.get(name, 0)) for name in {**running, **init_peak}
    }
    if spec.resources is not None:
        total.update(spec.resources.requests)
    _add_resources(total, spec.overhead)
    return FrozenMap(total)


def _add_resources(total: dict[str, int], amounts: Mapping[str, int]) -> None:
    for name, amount in amounts.items():
        total[name] = total.get(name, 0) + amount
