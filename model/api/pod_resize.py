"""In-place pod resize: update handling and validation for the resize subresource.

Models ``dropNonResizeUpdates`` (pkg/registry/core/pod/strategy.go) and ``ValidatePodResize``
(pkg/apis/core/validation/validation.go) as of 1.36. Only cpu and memory can change, and no request
or limit can be removed. Every node is assumed to support resizing.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from wavetank.model.api.causes import FORBIDDEN, INVALID, Cause
from wavetank.model.api.defaults import qos_class
from wavetank.model.api.json_mapping import NOTHING
from wavetank.model.api.pod import Container, Pod, PodSpec, ResourceRequirements
from wavetank.model.api.resize_resources import allocated_spec, sizes_of, with_sizes
from wavetank.model.api.untyped_fields import text_of, within
from wavetank.model.evolve import evolve

Causes = Iterator[Cause]

_POLICY = "resizePolicy"
_FIELDS = (("containers", "containers"), ("init_containers", "initContainers"))


def resized(pod: Pod, wanted: Pod) -> Pod:
    """Return ``pod`` with only its resources and resize policies taken from ``wanted``.

    If the container names differ, return ``wanted`` unchanged, so that validation rejects it. The
    status gets the present resources, which the model's kubelet omits until a pod is resized.
    """
    old_spec, spec = pod.spec, wanted.spec
    if _names(old_spec) != _names(spec):
        return wanted
    status = pod.status
    if status.container_statuses and sizes_of(spec) != sizes_of(old_spec):
        status = with_sizes(status, spec, sizes_of(allocated_spec(pod)))
    return evolve(
        pod,
        status=status,
        spec=evolve(
            old_spec,
            resources=spec.resources,
            containers=tuple(map(_resized, old_spec.containers, spec.containers)),
            init_containers=tuple(map(_resized, old_spec.init_containers, spec.init_containers)),
        ),
    )


def _names(spec: PodSpec) -> tuple[tuple[str, ...], ...]:
    groups = (spec.containers, spec.init_containers)
    return tuple(tuple(each.name for each in containers) for containers in groups)


def _resized(container: Container, wanted: Container) -> Container:
    rest, policy = container.rest.discard(_POLICY), wanted.rest.get(_POLICY)
    if policy:
        rest = rest.set(_POLICY, policy)
    return evolve(container, resources=wanted.resources, rest=rest or NOTHING)


def resize_change(old: Pod, new: Pod) -> Causes:
    """Validate a pod resize."""
    if text_of(within(old.spec.rest, "os"), "name") == "windows":
        yield Cause("", FORBIDDEN, "windows pods cannot be resized")
        return
    old_spec, spec = old.spec, new.spec
    if qos_class(old_spec) != qos_class(spec):
        yield Cause("spec", INVALID, "Pod QOS Class may not change as a result of resizing")
    if old_spec.resources is not None or spec.resources is not None:
        yield from _as_a_whole(old_spec.resources, spec.resources)
    container_errors = tuple(_other_containers(old_spec, spec))
    yield from container_errors
    if container_errors:
        return
    for name, field in reversed(_FIELDS):
        pairs = zip(getattr(old_spec, name), getattr(spec, name), strict=True)
        for number, (before, after) in enumerate(pairs):
            if name == "containers" or before.restart_policy == "Always":
                at = f"spec.{field}[{number}].resources"
                yield from _taken_away(before.resources, after.resources, at, "resource")
    for before, after in zip(old_spec.containers, spec.containers, strict=True):
        if _changes_more(before, after):
            yield Cause("spec", FORBIDDEN, "only cpu and memory resources are mutable")
    for before, after in zip(old_spec.init_containers, spec.init_containers, strict=True):
        if before.restart_policy != "Always":
            if before != after:
                what = "resources for non-sidecar init containers are immutable"
                yield Cause("spec", FORBIDDEN, what)
        elif _changes_more(before, after):
            what = "only cpu and memory resources for sidecar containers are mutable"
            yield Cause("spec", FORBIDDEN, what)


def _other_containers(old_spec: PodSpec, spec: PodSpec) -> Causes:
    for name, field in _FIELDS:
        before, after = getattr(old_spec, name), getattr(spec, name)
        if len(before) != len(after):
            yield Cause(
                f"spec.{field}", FORBIDDEN, f"{field} may not be added or removed on resize"
            )
            continue
        for number, (old, new) in enumerate(zip(before, after, strict=True)):
            if old.name != new.name:
                what = f"{field} may not be renamed or reordered on resize"
                yield Cause(f"spec.{field}[{number}].name", FORBIDDEN, what)


def _as_a_whole(old: ResourceRequirements | None, new: ResourceRequirements | None) -> Causes:
    """Validate a resize of pod-level resources."""
    if new is None:
        yield Cause("spec.resources", FORBIDDEN, "pod-level resources cannot be removed")
        return
    before = old or ResourceRequirements()
    if old is not None:
        yield from _taken_away(before, new, "spec.resources", "pod-level resource")
    if _others(before) != _others(new):
        what = "only cpu and memory resources are mutable at pod-level"
        yield Cause("spec", FORBIDDEN, what)


def _taken_away(
    old: ResourceRequirements, new: ResourceRequirements, path: str, label: str
) -> Causes:
    for field in ("requests", "limits"):
        if not getattr(old, field).keys() <= getattr(new, field).keys():
            yield Cause(f"{path}.{field}", FORBIDDEN, f"{label} {field} cannot be removed")


def _others(resources: ResourceRequirements) -> tuple[Mapping[str, int], ...]:
    """Return the requests and the limits of resources other than cpu and memory."""
    return tuple(
        {name: amount for name, amount in amounts.items() if name not in ("cpu", "memory")}
        for amounts in (resources.requests, resources.limits)
    )


def _changes_more(old: Container, new: Container) -> bool:
    """Return whether anything but cpu and memory changes, including the resize policy."""
    return (
        _others(old.resources) != _others(new.resources)
        or bool(old.resources.rest.get("claims"))  # resource claims rule out a resize
        or old.rest.get(_POLICY) != new.rest.get(_POLICY)
    )
