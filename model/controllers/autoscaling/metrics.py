"""What the metrics APIs say of pods and objects, as far as somebody has declared a load.

Stands for metrics.k8s.io, custom.metrics.k8s.io and external.metrics.k8s.io. Rules of this file: a
load is an annotation. On a workload, ``load.wavetank.dev/cpu: "1200m"`` is what all its pods have
to bear together: the ready ones share it evenly. On a pod, ``usage.wavetank.dev/cpu`` is what this
one uses. On any other object it is that object's own metric, on the autoscaler an external one. Of
a pod that does not run yet, or of which nothing is declared, there is no metric. Amounts are
thousandths.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from wavetank.model.api.meta import KubeObject, is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import NotAQuantity, parse_quantity

LOAD = "load.wavetank.dev/"
"""What annotations with a load begin with; the name of the metric follows."""

USAGE = "usage.wavetank.dev/"
"""The same for what one pod uses."""


def declared(obj: KubeObject, prefix: str, metric: str) -> int | None:
    """The amount that an object declares, None for none, also when it is no quantity."""
    said = obj.metadata.annotations.get(f"{prefix}{metric}")
    if said is None:
        return None
    try:
        return parse_quantity(said, 1000)
    except NotAQuantity:
        return None


def usage_of(target: KubeObject, pods: Sequence[Pod], metric: str) -> Mapping[str, int]:
    """What each pod of a workload uses of a metric, by name; without those that have no metric."""
    load = declared(target, LOAD, metric)
    bearing = {pod.metadata.name for pod in pods if pod.status.ready and not is_deleting(pod)}
    found: dict[str, int] = {}
    for pod in pods:
        name, own = pod.metadata.name, declared(pod, USAGE, metric)
        if own is not None:
            found[name] = own
        elif load is not None and pod.status.phase == "Running":
            found[name] = -(-load // len(bearing)) if name in bearing else 0
    return found


def requests_of(pods: Sequence[Pod], resource: str, container: str) -> Mapping[str, int] | None:
    """What each pod requests of a resource, by name; None when a container requests nothing.

    Sidecars count; what the pod requests as a whole stands for all. ``container``: the only one
    that counts, "" for all.
    """
    unit = 1 if resource == "cpu" else 1000
    found = {}
    for pod in pods:
        sidecars = (each for each in pod.spec.init_containers if each.restart_policy == "Always")
        asked = [e.requests for e in (*pod.spec.containers, *sidecars) if container in ("", e.name)]
        if not container and pod.spec.resources and resource in pod.spec.resources.requests:
            asked = [pod.spec.resources.requests]
        if not all(resource in each for each in asked):
            return None
        found[pod.metadata.name] = unit * sum(each[resource] for each in asked)
    return found
