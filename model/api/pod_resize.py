"""In-place pod resize: update handling and validation for the resize subresource.

Models ``dropNonResizeUpdates`` (pkg/registry/core/pod/strategy.go) and ``ValidatePodResize``
(pkg/apis/core/validation/validation.go) as of 1.36. Only cpu and memory can change, and no request
or limit can be removed. Every node is assumed to support resizing.
"""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.api.causes import FORBIDDEN, INVALID, Cause, Causes
from wavetank.model.api.defaults import qos_class
from wavetank.model.api.pod import Container, Pod, PodSpec, ResourceRequirements
from wavetank.model.api.resize_resources import (
    allocated_spec,
    desired_resources,
    with_allocated_resources,
)
from wavetank.model.api.untyped_fields import nested_object, string_field, with_untyped_field
from wavetank.model.evolve import evolve

_RESIZE_POLICY_FIELD = "resizePolicy"
_CONTAINER_LIST_FIELDS = (("containers", "containers"), ("init_containers", "initContainers"))
"""A pod's container lists, as (attribute name, JSON name)."""


def apply_pod_resize(pod: Pod, wanted: Pod) -> Pod:
    """Return ``pod`` with only its resources and resize policies taken from ``wanted``.

    If the container names differ, return ``wanted`` unchanged, so that validation rejects it. The
    status gets the present resources, in case it was imported or written without them.
    """
    old_spec = pod.spec
    spec = wanted.spec
    if _container_names(old_spec) != _container_names(spec):
        return wanted
    status = pod.status
    if status.container_statuses and desired_resources(spec) != desired_resources(old_spec):
        status = with_allocated_resources(status, spec, desired_resources(allocated_spec(pod)))
    return evolve(
        pod,
        status=status,
        spec=evolve(
            old_spec,
            resources=spec.resources,
            containers=tuple(
                map(_resize_container, old_spec.containers, spec.containers, strict=False)
            ),
            init_containers=tuple(
                map(_resize_container, old_spec.init_containers, spec.init_containers, strict=False)
            ),
        ),
    )


def _container_names(spec: PodSpec) -> tuple[tuple[str, ...], ...]:
    groups = (spec.containers, spec.init_containers)
    return tuple(tuple(each.name for each in containers) for containers in groups)


def _resize_container(container: Container, resized: Container) -> Container:
    policy = resized.rest.get(_RESIZE_POLICY_FIELD)
    rest = with_untyped_field(container, _RESIZE_POLICY_FIELD, policy).rest
    return evolve(container, resources=resized.resources, rest=rest)


def validate_pod_resize(old: Pod, new: Pod) -> Causes:
    """Validate a pod resize."""
    if string_field(nested_object(old.spec.rest, "os"), "name") == "windows":
        yield Cause("", FORBIDDEN, "windows pods cannot be resized")
        return
    old_spec = old.spec
    spec = new.spec
    if qos_class(old_spec) != qos_class(spec):
        yield Cause("spec", INVALID, "Pod QOS Class may not change as a result of resizing")
    if old_spec.resources is not None or spec.resources is not None:
        yield from _validate_pod_level_resize(old_spec.resources, spec.resources)
    container_errors = tuple(_validate_same_containers(old_spec, spec))
    yield from container_errors
    if container_errors:
        return
    for name, field in reversed(_CONTAINER_LIST_FIELDS):
        pairs = zip(getattr(old_spec, name), getattr(spec, name), strict=True)
        for number, (before, after) in enumerate(pairs):
            if name == "containers" or before.restart_policy == "Always":
                resources_path = f"spec.{field}[{number}].resources"
                yield from _forbid_resource_removal(
                    before.resources, after.resources, resources_path, "resource"
                )
    for before, after in zip(old_spec.containers, spec.containers, strict=True):
        if _changes_non_resizable_fields(before, after):
            yield Cause("spec", FORBIDDEN, "only cpu and memory resources are mutable")
    for before, after in zip(old_spec.init_containers, spec.init_containers, strict=True):
        if before.restart_policy != "Always":
            if before != after:
                message = "resources for non-sidecar init containers are immutable"
                yield Cause("spec", FORBIDDEN, message)
        elif _changes_non_resizable_fields(before, after):
            message = "only cpu and memory resources for sidecar containers are mutable"
            yield Cause("spec", FORBIDDEN, message)


def _validate_same_containers(old_spec: PodSpec, spec: PodSpec) -> Causes:
    for name, field in _CONTAINER_LIST_FIELDS:
        before = getattr(old_spec, name)
        after = getattr(spec, name)
        if len(before) != len(after):
            yield Cause(
                f"spec.{field}", FORBIDDEN, f"{field} may not be added or removed on resize"
            )
            continue
        for number, (old, new) in enumerate(zip(before, after, strict=True)):
            if old.name != new.name:
                message = f"{field} may not be renamed or reordered on resize"
                yield Cause(f"spec.{field}[{number}].name", FORBIDDEN, message)


def _validate_pod_level_resize(
    old: ResourceRequirements | None, new: ResourceRequirements | None
) -> Causes:
    if new is None:
        yield Cause("spec.resources", FORBIDDEN, "pod-level resources cannot be removed")
        return
    before = old or ResourceRequirements()
    if old is not None:
        yield from _forbid_resource_removal(before, new, "spec.resources", "pod-level resource")
    if _non_resizable_resources(before) != _non_resizable_resources(new):
        message = "only cpu and memory resources are mutable at pod-level"
        yield Cause("spec", FORBIDDEN, message)


def _forbid_resource_removal(
    old: ResourceRequirements, new: ResourceRequirements, path: str, label: str
) -> Causes:
    for field in ("requests", "limits"):
        if not getattr(old, field).keys() <= getattr(new, field).keys():
            yield Cause(f"{path}.{field}", FORBIDDEN, f"{label} {field} cannot be removed")


def _non_resizable_resources(resources: ResourceRequirements) -> tuple[Mapping[str, int], ...]:
    """Return the requests and the limits of resources other than cpu and memory."""
    return tuple(
        {name: amount for name, amount in amounts.items() if name not in ("cpu", "memory")}
        for amounts in (resources.requests, resources.limits)
    )


def _changes_non_resizable_fields(old: Container, new: Container) -> bool:
    """Return whether anything but cpu and memory changes, including the resize policy."""
    return (
        _non_resizable_resources(old.resources) != _non_resizable_resources(new.resources)
        or bool(old.resources.rest.get("claims"))  # resource claims rule out a resize
        or old.rest.get(_RESIZE_POLICY_FIELD) != new.rest.get(_RESIZE_POLICY_FIELD)
    )
