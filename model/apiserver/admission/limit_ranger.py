"""LimitRanger admission plugin: applies LimitRange defaults and enforces LimitRange bounds.

Models ``plugin/pkg/admission/limitranger``. Amounts are integers in base units, and CPU is in
millicores. A bound that is not a valid quantity is ignored.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from wavetank.model.api.json_mapping import Rest
from wavetank.model.api.pod import Container, PodSpec
from wavetank.model.api.pod_requests import requests_of
from wavetank.model.api.quantity import NotAQuantity, format_amount, parse_amount, parse_quantity
from wavetank.model.api.quota import LimitRange
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.apiserver.admission.attributes import About
from wavetank.model.apiserver.denial import Policy
from wavetank.model.apiserver.effects import Part, SomeFromCache
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

ANNOTATION = "kubernetes.io/limit-ranger"

Amounts = Mapping[str, int]


def amounts_in(said: Rest) -> dict[str, int]:
    """Parse quantities by resource name into integer amounts, skipping invalid ones."""
    amounts = {}
    for name, text in said.items():
        try:
            amounts[name] = parse_amount(name, str(text))
        except NotAQuantity:
            continue
    return amounts


def _ranges(about: About) -> Part:
    """Return the LimitRange items of the object's namespace; none for a terminating object."""
    if about.old is not None and about.old.metadata.deletion_timestamp is not None:
        return ()
    ranges: tuple[LimitRange, ...] = yield SomeFromCache(
        LimitRange.kind, about.obj.metadata.namespace
    )
    return tuple(item for each in ranges for _, item in items_of(each.spec.rest, "limits"))


# -- defaults -----------------------------------------------------------------------------------


def with_default_limits(about: About) -> Part:
    """Return the pod with default requests and limits set where its containers omit them."""
    items: tuple[Rest, ...] = yield from _ranges(about)
    pod, notes = about.obj, []
    for item in items:
        if text_of(item, "type") != "Container":
            continue
        requests = amounts_in(within(item, "defaultRequest"))
        limits = amounts_in(within(item, "default"))
        spec, added = with_defaults(pod.spec, requests, limits)
        pod = evolve(pod, spec=spec)
        notes += added
    if not notes:
        return pod
    text = f"LimitRanger plugin set: {'; '.join(notes)}"
    metadata = pod.metadata
    metadata = evolve(metadata, annotations=metadata.annotations.set(ANNOTATION, text))
    return evolve(pod, metadata=metadata)


def with_defaults(spec: PodSpec, requests: Amounts, limits: Amounts) -> tuple[PodSpec, list[str]]:
    """Return the spec with missing requests and limits defaulted, and descriptions of those set."""
    notes: list[str] = []
    containers = tuple(_with(each, requests, limits, "", notes) for each in spec.containers)
    init = tuple(_with(each, requests, limits, "init ", notes) for each in spec.init_containers)
    return evolve(spec, containers=containers, init_containers=init), notes


def _with(
    container: Container, requests: Amounts, limits: Amounts, prefix: str, notes: list[str]
) -> Container:
    resources = container.resources
    for field, amounts in (("requests", requests), ("limits", limits)):
        present = getattr(resources, field)
        missing = {name: amount for name, amount in amounts.items() if name not in present}
        if missing:
            resources = evolve(resources, **{field: present.update(missing)})
            names = ", ".join(sorted(missing))
            notes.append(f"{names} {field[:-1]} for {prefix}container {container.name}")
    return container if resources is container.resources else evolve(container, resources=resources)


# -- bounds -------------------------------------------------------------------------------------


def within_limits(about: About) -> Part:
    """Return a rejection if the object violates a LimitRange of its namespace, otherwise None."""
    items: tuple[Rest, ...] = yield from _ranges(about)
    causes = [*dict.fromkeys(why for item in items for why in _out_of(item, about.obj))]
    if not causes:
        return None
    return about.refused(
        causes[0] if len(causes) == 1 else f"[{', '.join(causes)}]", Policy.LIMIT_RANGE
    )


def _out_of(item: Rest, obj: Any) -> Iterator[str]:
    """Yield a message for each violation of one LimitRange item."""
    type = text_of(item, "type")
    if isinstance(obj, PersistentVolumeClaim):
        if type == PersistentVolumeClaim.kind:
            requests = obj.spec.resources.requests
            yield from _out_of_bounds(item, type, requests, requests)
    elif type == "Container":
        for each in (*obj.spec.containers, *obj.spec.init_containers):
            yield from _out_of_bounds(item, type, each.requests, each.limits)
    elif type == "Pod":
        spec = evolve(obj.spec, overhead=FrozenMap())
        yield from _out_of_bounds(item, type, requests_of(spec), limits_of(spec))


def limits_of(spec: PodSpec) -> Amounts:
    """Return the pod's total resource limits, aggregated in the same way as its requests."""

    def swapped(containers: Iterable[Container]) -> tuple[Container, ...]:
        return tuple(
            evolve(each, resources=evolve(each.resources, requests=each.limits))
            for each in containers
        )

    whole = spec.resources
    limits = requests_of(
        evolve(
            spec,
            containers=swapped(spec.containers),
            init_containers=swapped(spec.init_containers),
            resources=None if whole is None else evolve(whole, requests=whole.limits),
            overhead=FrozenMap(),
        )
    )
    return {name: amount + spec.overhead.get(name, 0) for name, amount in limits.items()}


def _out_of_bounds(item: Rest, type: str, requests: Amounts, limits: Amounts) -> Iterator[str]:
    for name, minimum in sorted(amounts_in(within(item, "min")).items()):
        start = f"minimum {name} usage per {type} is {format_amount(name, minimum)}"
        if name not in requests:
            yield f"{start}.  No request is specified"
        elif requests[name] < minimum:
            yield f"{start}, but request is {format_amount(name, requests[name])}"
        elif limits.get(name, minimum) < minimum:
            yield f"{start}, but limit is {format_amount(name, limits[name])}"
    for name, maximum in sorted(amounts_in(within(item, "max")).items()):
        start = f"maximum {name} usage per {type} is {format_amount(name, maximum)}"
        if name not in limits:
            yield f"{start}.  No limit is specified"
        elif limits[name] > maximum:
            yield f"{start}, but limit is {format_amount(name, limits[name])}"
        elif requests.get(name, maximum) > maximum:
            yield f"{start}, but request is {format_amount(name, requests[name])}"
    for name, text in sorted(within(item, "maxLimitRequestRatio").items()):
        start = f"{name} max limit to request ratio per {type} is {text}"
        if not requests.get(name):
            yield f"{start}, but no request is specified or request is 0"
        elif not limits.get(name):
            yield f"{start}, but no limit is specified or limit is 0"
        elif limits[name] * 1000 > parse_quantity(str(text), 1000) * requests[name]:
            yield f"{start}, but provided ratio is {limits[name] / requests[name]:f}"
