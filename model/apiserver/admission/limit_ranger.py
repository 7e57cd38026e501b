"""LimitRanger admission plugin: applies LimitRange defaults and enforces LimitRange bounds.

Models ``plugin/pkg/admission/limitranger``. Amounts are integers in base units, and CPU is in
millicores. A bound that is not a valid quantity is ignored.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from wavetank.model.api.json_mapping import UntypedFields
from wavetank.model.api.meta import with_annotation
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.api.pod_requests import effective_requests
from wavetank.model.api.quantity import (
    format_resource_quantity,
    parse_quantity,
)
from wavetank.model.api.quota import LimitRange
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.api.untyped_fields import (
    enumerate_list_field,
    nested_object,
    parse_resource_list,
    string_field,
)
from wavetank.model.apiserver.admission.attributes import AdmissionAttributes
from wavetank.model.apiserver.denial import DenialReason
from wavetank.model.apiserver.effects import ListFromCache, Subroutine
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

LIMIT_RANGER_ANNOTATION = "kubernetes.io/limit-ranger"

ResourceList = Mapping[str, int]


def _limit_range_items(about: AdmissionAttributes) -> Subroutine:
    """Return the LimitRange items of the object's namespace; none for a terminating object."""
    if about.old is not None and about.old.metadata.deletion_timestamp is not None:
        return ()
    ranges: tuple[LimitRange, ...] = yield ListFromCache(
        LimitRange.kind, about.obj.metadata.namespace
    )
    return limit_range_items(ranges)


def limit_range_items(ranges: Iterable[LimitRange]) -> tuple[UntypedFields, ...]:
    """Return the entries of these objects' ``limits``."""
    return tuple(
        item for each in ranges for _, item in enumerate_list_field(each.spec.rest, "limits")
    )


# -- defaults -----------------------------------------------------------------------------------


def with_default_limits(about: AdmissionAttributes) -> Subroutine:
    """Return the pod with default requests and limits set where its containers omit them."""
    items: tuple[UntypedFields, ...] = yield from _limit_range_items(about)
    pod, notes = apply_limit_range_defaults(about.obj, items)
    if not notes:
        return pod
    text = f"LimitRanger plugin set: {'; '.join(notes)}"
    return with_annotation(pod, LIMIT_RANGER_ANNOTATION, text)


def apply_limit_range_defaults(pod: Pod, items: Iterable[UntypedFields]) -> tuple[Pod, list[str]]:
    """Return the pod with the items' defaults, and descriptions of those that were set."""
    notes = []
    for item in items:
        if string_field(item, "type") != "Container":
            continue
        requests = parse_resource_list(nested_object(item, "defaultRequest"))
        limits = parse_resource_list(nested_object(item, "default"))
        spec, added = with_default_resources(pod.spec, requests, limits)
        pod = evolve(pod, spec=spec)
        notes += added
    return pod, notes


def with_default_resources(
    spec: PodSpec, requests: ResourceList, limits: ResourceList
) -> tuple[PodSpec, list[str]]:
    """Return the spec with missing requests and limits defaulted, and descriptions of those set."""
    notes: list[str] = []
    containers = tuple(
        _default_container_resources(each, requests, limits, "", notes) for each in spec.containers
    )
    init = tuple(
        _default_container_resources(each, requests, limits, "init ", notes)
        for each in spec.init_containers
    )
    return evolve(spec, containers=containers, init_containers=init), notes


def _default_container_resources(
    container: Container,
    requests: ResourceList,
    limits: ResourceList,
    prefix: str,
    notes: list[str],
) -> Container:
    """Return the container with missing amounts defaulted, describing them in ``notes``."""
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


def check_limit_ranges(about: AdmissionAttributes) -> Subroutine:
    """Return a rejection if the object violates a LimitRange of its namespace, otherwise None."""
    items: tuple[UntypedFields, ...] = yield from _limit_range_items(about)
    causes = [
        *dict.fromkeys(
            violation for item in items for violation in _limit_item_violations(item, about.obj)
        )
    ]
    if not causes:
        return None
    return about.refused(
        causes[0] if len(causes) == 1 else f"[{', '.join(causes)}]", DenialReason.LIMIT_RANGE
    )


def _limit_item_violations(item: UntypedFields, obj: Any) -> Iterator[str]:
    """Yield a message for each violation of one LimitRange item."""
    type = string_field(item, "type")
    if isinstance(obj, PersistentVolumeClaim):
        if type == PersistentVolumeClaim.kind:
            requests = obj.spec.resources.requests
            yield from _resource_bound_violations(item, type, requests, requests)
    elif type == "Container":
        for each in (*obj.spec.containers, *obj.spec.init_containers):
            yield from _resource_bound_violations(item, type, each.requests, each.limits)
    elif type == "Pod":
        spec = evolve(obj.spec, overhead=FrozenMap())
        yield from _resource_bound_violations(
            item, type, effective_requests(spec), effective_limits(spec)
        )


def effective_limits(spec: PodSpec) -> ResourceList:
    """Return the pod's total resource limits, aggregated in the same way as its requests."""

    def swapped(containers: Iterable[Container]) -> tuple[Container, ...]:
        return tuple(
            evolve(each, resources=evolve(each.resources, requests=each.limits))
            for each in containers
        )

    pod_level = spec.resources
    # Put the limits in place of the requests, to reuse their aggregation.
    limits = effective_requests(
        evolve(
            spec,
            containers=swapped(spec.containers),
            init_containers=swapped(spec.init_containers),
            resources=None if pod_level is None else evolve(pod_level, requests=pod_level.limits),
            overhead=FrozenMap(),
        )
    )
    return {name: amount + spec.overhead.get(name, 0) for name, amount in limits.items()}


def _resource_bound_violations(
    item: UntypedFields, type: str, requests: ResourceList, limits: ResourceList
) -> Iterator[str]:
    for name, minimum in sorted(parse_resource_list(nested_object(item, "min")).items()):
        rule_text = f"minimum {name} usage per {type} is {format_resource_quantity(name, minimum)}"
        if name not in requests:
            yield f"{rule_text}.  No request is specified"
        elif requests[name] < minimum:
            yield f"{rule_text}, but request is {format_resource_quantity(name, requests[name])}"
        elif limits.get(name, minimum) < minimum:
            yield f"{rule_text}, but limit is {format_resource_quantity(name, limits[name])}"
    for name, maximum in sorted(parse_resource_list(nested_object(item, "max")).items()):
        rule_text = f"maximum {name} usage per {type} is {format_resource_quantity(name, maximum)}"
        if name not in limits:
            yield f"{rule_text}.  No limit is specified"
        elif limits[name] > maximum:
            yield f"{rule_text}, but limit is {format_resource_quantity(name, limits[name])}"
        elif requests.get(name, maximum) > maximum:
            yield f"{rule_text}, but request is {format_resource_quantity(name, requests[name])}"
    for name, text in sorted(nested_object(item, "maxLimitRequestRatio").items()):
        rule_text = f"{name} max limit to request ratio per {type} is {text}"
        if not requests.get(name):
            yield f"{rule_text}, but no request is specified or request is 0"
        elif not limits.get(name):
            yield f"{rule_text}, but no limit is specified or limit is 0"
        elif limits[name] * 1000 > parse_quantity(str(text), 1000) * requests[name]:
            yield f"{rule_text}, but provided ratio is {limits[name] / requests[name]:f}"
