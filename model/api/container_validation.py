"""Validation of a container: ports, volume mounts, resources and probes.

Models ``validateContainerCommon``, ``validateInitContainers`` and ``ValidateResourceRequirements``
(pkg/apis/core/validation/validation.go). Follows the conventions of ``pod_validation``.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator

from wavetank.model.api.causes import (
    DUPLICATE,
    FORBIDDEN,
    INVALID,
    NOT_FOUND,
    REQUIRED,
    Cause,
)
from wavetank.model.api.label_validation import is_supported, not_negative
from wavetank.model.api.name_formats import not_a_label, not_a_port_name, not_a_qualified_name
from wavetank.model.api.pod import Container, ContainerPort, Probe
from wavetank.model.api.quantity import format_amount, parse_quantity
from wavetank.model.api.struct_validation import carried_is_good, one_handler
from wavetank.model.api.untyped_fields import items_of, text_of, within

Causes = Iterator[Cause]


def container_is_good(
    container: Container, volumes: Collection[str] | None, path: str, *, first: bool = False
) -> Causes:
    """Validate one container.

    ``first`` marks an init container, which may be a sidecar. ``volumes`` holds the names of the
    pod's volumes, or is None if more will be added later.
    """
    if not container.name:
        yield Cause(f"{path}.name", REQUIRED, "the field is missing")
    elif (why := not_a_label(container.name)) is not None:
        yield Cause(f"{path}.name", INVALID, f"{container.name!r}: {why}")
    if not container.image:
        yield Cause(f"{path}.image", REQUIRED, "the field is missing")
    yield from _ports(container.ports, f"{path}.ports")
    if container.rest:
        yield from carried_is_good(container.rest, "core/v1/Container", path)
        yield from _mounts(container, volumes, f"{path}.volumeMounts")
    yield from _resources(container, f"{path}.resources")
    if policy := container.restart_policy:
        yield from is_supported(policy, "core/v1/PodSpec", "restartPolicy", f"{path}.restartPolicy")
    if first and container.restart_policy != "Always":
        yield from _asked_nothing(container, path)
        return
    for name, probe in _probes(container):
        if probe is not None:
            yield from _probe(probe, f"{path}.{name}", live=name == "livenessProbe")


def _probes(container: Container) -> tuple[tuple[str, Probe | None], ...]:
    return (
        ("livenessProbe", container.liveness_probe),
        ("readinessProbe", container.readiness_probe),
    )


def _asked_nothing(container: Container, path: str) -> Causes:
    """Reject probes and lifecycle hooks on an init container that is not a sidecar."""
    given = [name for name, probe in _probes(container) if probe is not None]
    given += [name for name in ("lifecycle", "startupProbe") if container.rest.get(name)]
    for name in given:
        what = "may not be set for init containers without restartPolicy=Always"
        yield Cause(f"{path}.{name}", FORBIDDEN, what)


def _ports(ports: tuple[ContainerPort, ...], path: str) -> Causes:
    names: set[str] = set()
    for number, port in enumerate(ports):
        at = f"{path}[{number}]"
        if port.name and (why := not_a_port_name(port.name)) is not None:
            yield Cause(f"{at}.name", INVALID, f"{port.name!r}: {why}")
        elif port.name and port.name in names:
            yield Cause(f"{at}.name", DUPLICATE, f"the name {port.name!r} is given twice")
        names.add(port.name)
        if not port.container_port:
            yield Cause(f"{at}.containerPort", REQUIRED, "the field is missing")
        else:
            yield from port_is_good(port.container_port, f"{at}.containerPort")
        if port.host_port:
            yield from port_is_good(port.host_port, f"{at}.hostPort")
        yield from is_supported(
            port.protocol, "core/v1/ContainerPort", "protocol", f"{at}.protocol"
        )


def port_is_good(port: int, path: str) -> Causes:
    """Validate a port number."""
    if not 1 <= port <= 65535:
        yield Cause(path, INVALID, f"expected a port between 1 and 65535, found {port}")


def _mounts(container: Container, volumes: Collection[str] | None, path: str) -> Causes:
    mount_paths: set[str] = set()
    for number, mount in items_of(container.rest, "volumeMounts"):
        at, name, mount_path = (
            f"{path}[{number}]",
            text_of(mount, "name"),
            text_of(mount, "mountPath"),
        )
        if volumes is not None and name not in volumes:
            yield Cause(f"{at}.name", NOT_FOUND, f"the pod has no volume {name!r}")
        if mount_path in mount_paths:
            yield Cause(f"{at}.mountPath", INVALID, f"{mount_path!r}: must be unique")
        mount_paths.add(mount_path)


def _probe(probe: Probe, path: str, *, live: bool) -> Causes:
    yield from one_handler(probe.rest, path)
    if probe.rest:
        yield from carried_is_good(probe.rest, "core/v1/Probe", path)
    yield from not_negative(probe.initial_delay_seconds, f"{path}.initialDelaySeconds")
    yield from not_negative(probe.rest.get("timeoutSeconds"), f"{path}.timeoutSeconds")
    yield from not_negative(probe.period_seconds, f"{path}.periodSeconds")
    yield from not_negative(probe.success_threshold, f"{path}.successThreshold")
    yield from not_negative(probe.failure_threshold, f"{path}.failureThreshold")
    grace = probe.rest.get("terminationGracePeriodSeconds")
    if grace is not None and live and grace < 1:
        yield Cause(f"{path}.terminationGracePeriodSeconds", INVALID, "must be greater than 0")
    elif grace is not None and not live:
        what = "must not be set for readinessProbes"
        yield Cause(f"{path}.terminationGracePeriodSeconds", INVALID, what)
    if live and probe.success_threshold != 1:
        yield Cause(f"{path}.successThreshold", INVALID, "must be 1")


# -- resources ------------------------------------------------------------------------------------


def _resources(container: Container, path: str) -> Causes:
    limits, requests = container.limits, container.resources.requests
    for field, amounts in (("limits", limits), ("requests", requests)):
        for name, amount in amounts.items():
            yield from resource_is_good(name, amount, f"{path}.{field}[{name}]")
        for name, raw_amount in within(container.resources.rest, field).items():
            if "/" in name and parse_quantity(str(raw_amount), 1000) % 1000:
                yield Cause(f"{path}.{field}[{name}]", INVALID, f"{raw_amount}: must be an integer")
    for name, amount in requests.items():
        limit = limits.get(name)
        if limit is None:
            if not may_be_overcommitted(name):
                what = f"Limit must be set for non overcommitable resources, as {name} is"
                yield Cause(f"{path}.limits", REQUIRED, what)
        elif amount < limit and not may_be_overcommitted(name):
            what = f"must be equal to {name} limit of {format_amount(name, limit)}"
            yield Cause(f"{path}.requests", INVALID, what)
        elif amount > limit:
            request_text, limit_text = format_amount(name, amount), format_amount(name, limit)
            what = f"requests more {name} ({request_text}) than its limit of {limit_text}"
            yield Cause(f"{path}.requests", INVALID, what)
    names = {*limits, *requests}
    if any(map(_is_huge, names)) and not names & {"cpu", "memory"}:
        yield Cause(path, FORBIDDEN, "HugePages require cpu or memory")


OF_CONTAINERS = ("cpu", "memory", "ephemeral-storage")
"""The standard container resources, apart from huge pages. Other names need a domain prefix."""


def resource_is_good(name: str, amount: int, path: str) -> Causes:
    """Validate the name and the amount of a container resource."""
    if (why := not_a_qualified_name(name)) is not None:
        yield Cause(path, INVALID, f"{name!r}: {why}")
    elif "/" not in name and name not in OF_CONTAINERS and not _is_huge(name):
        yield Cause(path, INVALID, f"{name!r}: must be a standard resource for containers")
    elif name.startswith("requests."):
        yield Cause(path, INVALID, f"{name!r}: doesn't follow extended resource name standard")
    if amount < 0:
        yield Cause(path, INVALID, f"expected at least 0, found {format_amount(name, amount)}")


def _is_huge(resource: str) -> bool:
    return resource.startswith("hugepages-")


def may_be_overcommitted(resource: str) -> bool:
    """Return whether containers may use more of the resource than they request."""
    if "/" in resource:
        return "kubernetes.io/" in resource
    return not _is_huge(resource)
