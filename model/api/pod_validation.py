"""Validation of a pod spec, in a Pod or in a template.

Models ``ValidatePodSpec`` (pkg/apis/core/validation/validation.go). Each function yields causes.
Names of other objects are checked for their format only. Containers, scheduling constraints and
uninterpreted structs are validated in separate modules.
"""

from __future__ import annotations

from collections.abc import Callable

from wavetank.model.api.causes import FORBIDDEN, INVALID, REQUIRED, Cause, Causes
from wavetank.model.api.container_validation import validate_container, validate_container_resource
from wavetank.model.api.json_mapping import UntypedFields
from wavetank.model.api.label_validation import (
    validate_format,
    validate_label_key,
    validate_labels,
    validate_range,
    validate_schema_enum,
    validate_unique,
    validate_unique_name,
)
from wavetank.model.api.name_formats import (
    dns_label_error,
    dns_subdomain_error,
    qualified_name_error,
)
from wavetank.model.api.placement_validation import (
    validate_affinity,
    validate_toleration,
    validate_topology_spread,
)
from wavetank.model.api.pod import PodSpec, PodTemplate
from wavetank.model.api.struct_validation import validate_struct, validate_untyped_fields
from wavetank.model.api.untyped_fields import enumerate_list_field, nested_object, string_field


def validate_pod_template(template: PodTemplate, path: str, *, whole: bool = True) -> Causes:
    """Validate a workload's pod template. For ``whole``, see :func:`validate_pod_spec`."""
    yield from validate_labels(template.labels, f"{path}.labels")
    for key in template.annotations:
        if (error := qualified_name_error(key.lower())) is not None:
            yield Cause(f"{path}.annotations", INVALID, f"the annotation {key!r}: {error}")
    if template.spec.rest.get("ephemeralContainers"):
        message = "ephemeral containers not allowed in pod template"
        yield Cause(f"{path}.spec.ephemeralContainers", FORBIDDEN, message)
    yield from validate_pod_spec(template.spec, f"{path}.spec", whole=whole)


def validate_pod_spec(spec: PodSpec, path: str, *, whole: bool = True) -> Causes:
    """Validate a pod spec. ``whole`` means that no volumes will be added to it later."""
    if spec.rest:
        yield from _validate_untyped_spec_fields(spec.rest, path)
    yield from _validate_containers(spec, path, whole=whole)
    yield from validate_schema_enum(
        spec.restart_policy, "core/v1/PodSpec", "restartPolicy", f"{path}.restartPolicy"
    )
    yield from validate_labels(spec.node_selector, f"{path}.nodeSelector")
    if spec.affinity is not None:
        yield from validate_affinity(spec.affinity, f"{path}.affinity")
    if spec.topology_spread_constraints:
        yield from validate_topology_spread(
            spec.topology_spread_constraints, f"{path}.topologySpreadConstraints"
        )
    yield from validate_format(spec.node_name or None, dns_subdomain_error, f"{path}.nodeName")
    for number, toleration in enumerate(spec.tolerations):
        yield from validate_toleration(toleration, f"{path}.tolerations[{number}]")
    for name, amount in spec.overhead.items():
        yield from validate_container_resource(name, amount, f"{path}.overhead.limits[{name}]")


def _validate_containers(spec: PodSpec, path: str, *, whole: bool) -> Causes:
    if not spec.containers:
        yield Cause(f"{path}.containers", REQUIRED, "expected at least one container")
    volumes = None
    if whole:
        # An invalid volume is left out, so a mount of it is reported as not found.
        volumes = frozenset(
            string_field(each, "name")
            for _, each in enumerate_list_field(spec.rest, "volumes")
            if not any(validate_struct(each, "core/v1/Volume", ""))
        )
    names: set[str] = set()
    for field, containers in (
        ("containers", spec.containers),
        ("initContainers", spec.init_containers),
    ):
        for number, container in enumerate(containers):
            field_path = f"{path}.{field}[{number}]"
            yield from validate_container(
                container, volumes, field_path, first=field == "initContainers"
            )
            yield from validate_unique_name(container.name, names, field_path)
    if any(container.ports for container in spec.containers):
        yield from _validate_host_ports(spec, f"{path}.containers")


def validate_sleep_actions(spec: PodSpec, path: str) -> Causes:
    """Validate that no lifecycle hook sleeps longer than the termination grace period."""
    for field, containers in (
        ("containers", spec.containers),
        ("initContainers", spec.init_containers),
    ):
        for number, container in enumerate(containers):
            for hook in nested_object(container.rest, "lifecycle"):
                seconds = nested_object(container.rest, "lifecycle", hook, "sleep").get("seconds")
                if seconds and not 0 <= seconds <= spec.termination_grace_period_seconds:
                    message = f"expected 0 to terminationGracePeriodSeconds, found {seconds}"
                    yield Cause(
                        f"{path}.{field}[{number}].lifecycle.{hook}.sleep", INVALID, message
                    )


def _validate_host_ports(spec: PodSpec, path: str) -> Causes:
    """Validate that host ports are unique, and equal to the container port under hostNetwork."""
    used_ports: set[tuple[str, str, int]] = set()
    for position, container in enumerate(spec.containers):
        for number, port in enumerate(container.ports):
            if not port.host_port:
                continue
            field_path = f"{path}[{position}].ports[{number}]"
            key = (port.protocol, port.host_ip, port.host_port)
            yield from validate_unique(
                key, used_ports, f"{field_path}.hostPort", str(port.host_port)
            )
            if port.host_port != port.container_port and spec.rest.get("hostNetwork") is True:
                message = "must match `hostPort` when `hostNetwork` is true"
                yield Cause(f"{field_path}.containerPort", INVALID, message)


EPHEMERAL_CONTAINERS_FIELD = "ephemeralContainers"
"""The pod spec field for ephemeral containers, which are validated like other containers."""

_NAME_FIELD_FORMATS: dict[str, Callable[[str], str | None]] = {
    "serviceAccountName": dns_subdomain_error,
    "hostname": dns_label_error,
    "subdomain": dns_label_error,
    "priorityClassName": dns_subdomain_error,
    "runtimeClassName": dns_subdomain_error,
}


def _validate_untyped_spec_fields(untyped: UntypedFields, path: str) -> Causes:
    """Validate the uninterpreted fields of a pod spec."""
    yield from validate_untyped_fields(
        untyped.discard(EPHEMERAL_CONTAINERS_FIELD), "core/v1/PodSpec", path
    )
    volume_names: set[str] = set()
    for number, volume in enumerate_list_field(untyped, "volumes"):
        name = string_field(volume, "name")
        if name:
            yield from validate_unique_name(name, volume_names, f"{path}.volumes[{number}]")
    for key, check_format in _NAME_FIELD_FORMATS.items():
        if untyped.get(key):
            yield from validate_format(untyped[key], check_format, f"{path}.{key}")
    deadline = untyped.get("activeDeadlineSeconds")
    if isinstance(deadline, int):
        yield from validate_range(deadline, f"{path}.activeDeadlineSeconds", 1, 2**31 - 1)
    if untyped.get("dnsPolicy") == "None":
        dns = untyped.get("dnsConfig")
        field_path = f"{path}.dnsConfig" if dns is None else f"{path}.dnsConfig.nameservers"
        if dns is None or not dns.get("nameservers"):
            message = "must provide at least one DNS nameserver when `dnsPolicy` is None"
            yield Cause(field_path, REQUIRED, message)
    yield from _validate_scheduling_gates(untyped, f"{path}.schedulingGates")
    yield from _validate_host_namespaces(untyped, path)


def _validate_scheduling_gates(untyped: UntypedFields, path: str) -> Causes:
    gates: set[str] = set()
    for number, gate in enumerate_list_field(untyped, "schedulingGates"):
        name = string_field(gate, "name")
        yield from validate_label_key(name, f"{path}[{number}]")
        yield from validate_unique(name, gates, f"{path}[{number}]", repr(name))


def _validate_host_namespaces(untyped: UntypedFields, path: str) -> Causes:
    """Reject host namespace settings that conflict with shareProcessNamespace or hostUsers."""
    if untyped.get("shareProcessNamespace") is True and untyped.get("hostPID") is True:
        message = "ShareProcessNamespace and HostPID cannot both be enabled"
        yield Cause(f"{path}.securityContext.shareProcessNamespace", INVALID, message)
    if untyped.get("hostUsers") is False:
        # Each pair is the JSON field and its spelling in the error's path.
        for key, name in (("hostNetwork",) * 2, ("hostPID", "HostPID"), ("hostIPC", "HostIPC")):
            if untyped.get(key) is True:
                yield Cause(f"{path}.{name}", FORBIDDEN, "when `pod.Spec.HostUsers` is false")
