"""LimitRanges: the defaults that they give a pod, and the bounds that it must keep.

Source: Kubernetes documentation (Limit Ranges).
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.invariants.kube.oracle.quotas import Amounts, pod_totals
from wavetank.model.api.pod import Container, PodSpec
from wavetank.model.api.quantity import parse_amount, parse_quantity
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

Item = Mapping[str, Any]


def within_limit_ranges(plane: ControlPlane, spec: PodSpec, namespace: str) -> PodSpec | None:
    """Return the spec with its namespace's defaults, or None if it is invalid or out of bounds."""
    ranges = (each for each in plane.objects("LimitRange") if each.metadata.namespace == namespace)
    items = [item for each in ranges for item in each.spec.rest.get("limits") or ()]
    if not items:
        return spec
    for item in (each for each in items if each["type"] == "Container"):
        spec = evolve(
            spec,
            containers=tuple(_defaulted(each, item) for each in spec.containers),
            init_containers=tuple(_defaulted(each, item) for each in spec.init_containers),
        )
    bare = evolve(spec, overhead=FrozenMap())
    sizes: dict[str, list[tuple[Amounts, Amounts]]] = {
        "Container": [(c.requests, c.limits) for c in (*spec.init_containers, *spec.containers)],
        "Pod": [(pod_totals(bare, "requests"), pod_totals(bare, "limits"))],
    }
    ordered = list(sizes["Container"])
    if spec.resources is not None:
        ordered += [(limits, spec.resources.limits) for _, limits in sizes["Container"]]
        ordered += [(pod_totals(evolve(bare, resources=None), "requests"), sizes["Pod"][0][0])]
    if any(low[name] > high.get(name, low[name]) for low, high in ordered for name in low):
        return None
    fits = all(_fits(item, *size) for item in items for size in sizes.get(item["type"], ()))
    return spec if fits else None


def _amounts(item: Item, field: str) -> FrozenMap[str, int]:
    return FrozenMap({n: parse_amount(n, str(text)) for n, text in (item.get(field) or {}).items()})


def _defaulted(container: Container, item: Item) -> Container:
    resources = evolve(
        container.resources,
        requests=_amounts(item, "defaultRequest").update(container.requests),
        limits=_amounts(item, "default").update(container.limits),
    )
    return evolve(container, resources=resources)


def _fits(item: Item, requests: Amounts, limits: Amounts) -> bool:
    for name, least in _amounts(item, "min").items():
        if min(requests.get(name, -1), limits.get(name, least)) < least:
            return False
    for name, most in _amounts(item, "max").items():
        if name not in limits or max(limits[name], requests.get(name, 0)) > most:
            return False
    return all(
        0 < 1000 * limits.get(name, 0) <= parse_quantity(str(ratio), 1000) * requests.get(name, 0)
        for name, ratio in (item.get("maxLimitRequestRatio") or {}).items()
    )
