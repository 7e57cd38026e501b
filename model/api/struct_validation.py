"""Validation of the structs in uninterpreted fields, dispatched by their schema name.

Models the functions of ``pkg/apis/core/validation/validation.go`` that validate one struct wherever
it occurs. The OpenAPI schema gives each field's struct type, so each rule is declared once. Two
checks come from the schema and apply to all structs: required strings must not be empty, and enum
fields must have a known value.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any, TypeAlias

from wavetank.model.api.causes import (
    FORBIDDEN,
    INVALID,
    NOT_SUPPORTED,
    REQUIRED,
    Cause,
    Causes,
    join_field_path,
)
from wavetank.model.api.json_mapping import ABSENT, FrozenJson, UntypedFields
from wavetank.model.api.label_validation import (
    validate_format,
    validate_formats,
    validate_label_key,
    validate_labels,
    validate_one_of,
    validate_range,
    validate_required,
    validate_selector_requirements,
)
from wavetank.model.api.name_formats import (
    config_key_error,
    dns_label_error,
    dns_subdomain_error,
    env_var_name_error,
    ip_address_error,
    port_name_error,
    qualified_name_error,
    relative_path_error,
)
from wavetank.model.api.pod import STANDARD_CONTAINER_RESOURCES
from wavetank.model.api.schema import openapi
from wavetank.model.api.selectors import Requirement
from wavetank.model.api.untyped_fields import enumerate_list_field, nested_object, string_field
from wavetank.model.frozen_map import FrozenMap

StructValidator: TypeAlias = Callable[[UntypedFields, str], Causes]

MISSING_FIELD_MESSAGE = "the field is missing"
_SKIP_REQUIRED_CHECK = (
    "core/v1/ServiceAccountTokenProjection",
    "batch/v1/PodFailurePolicyOnExitCodesRequirement",
    "core/v1/PodSchedulingGate",
    "batch/v1/PodFailurePolicyOnPodConditionsPattern",
)
"""The structs that are exempt from the generic check for empty required strings."""
_ALLOWED_EMPTY_ENUM = ("storage/v1/StorageClass", "reclaimPolicy", "")
"""See ``validateReclaimPolicy`` in pkg/apis/storage/validation/validation.go."""


def validate_untyped_fields(carried: UntypedFields, struct: str, path: str) -> Causes:
    """Validate the uninterpreted fields of a ``struct`` object, including nested structs."""
    fields = openapi.struct_fields(struct)
    for key, value in carried.items():
        field = fields.get(key)
        if field is None or value is None or value is ABSENT:
            continue
        field_path = join_field_path(path, key)
        is_unknown = field.values and isinstance(value, str) and value not in field.values
        if is_unknown and (struct, key, value) != _ALLOWED_EMPTY_ENUM:
            yield Cause(
                field_path, NOT_SUPPORTED, f"expected one of {', '.join(field.values)}: {value!r}"
            )
        yield from _validate_nested_structs(value, field.type, field_path)


def _validate_nested_structs(value: FrozenJson, type: str, path: str) -> Causes:
    if type.startswith("[]"):
        if isinstance(value, tuple):
            for number, item in enumerate(value):
                yield from _validate_nested_structs(item, type[2:], f"{path}[{number}]")
    elif "/" in type and not type.startswith("{}") and isinstance(value, FrozenMap):
        yield from validate_struct(value, type, path)


def validate_struct(value: UntypedFields, struct: str, path: str) -> Causes:
    """Validate one uninterpreted struct, recursively."""
    if struct.endswith("SelectorRequirement"):
        requirement = Requirement(
            string_field(value, "key"), string_field(value, "operator"), value.get("values") or ()
        )
        causes = validate_selector_requirements(
            (requirement,), "", numbers=struct.startswith("core")
        )
        for cause in causes:
            # The requirement was validated as the only item of a list; restore its real path.
            yield Cause(cause.field.replace("[0]", path, 1), cause.reason, cause.message)
        return
    for key, field in openapi.struct_fields(struct).items():
        if (
            field.required
            and field.type == "string"
            and key != "value"
            and not value.get(key)
            and struct not in _SKIP_REQUIRED_CHECK
        ):
            yield Cause(join_field_path(path, key), REQUIRED, MISSING_FIELD_MESSAGE)
    rule = STRUCT_VALIDATORS.get(struct)
    if rule is not None:
        yield from rule(value, path)
    yield from validate_untyped_fields(value, struct, path)


# -- rules shared by several structs --------------------------------------------------------------


def _format_validator(
    key: str, check_format: Callable[[str], str | None], *, needed: bool = False
) -> StructValidator:
    """Return a rule for a string field's format. With ``needed``, the field is always required."""

    def rule(value: UntypedFields, path: str) -> Causes:
        text = string_field(value, key)
        if text or needed:
            yield from validate_required(text, join_field_path(path, key), check_format)

    return rule


def _range_validator(minimum: int, maximum: int, *keys: str) -> StructValidator:
    """Return a rule that these integer fields, if set, are within inclusive bounds."""

    def rule(value: UntypedFields, path: str) -> Causes:
        for key in keys:
            number = value.get(key)
            if isinstance(number, int):
                yield from validate_range(number, join_field_path(path, key), minimum, maximum)

    return rule


def _combine_validators(*rules: StructValidator) -> StructValidator:
    def every(value: UntypedFields, path: str) -> Causes:
        for rule in rules:
            yield from rule(value, path)

    return every


def validate_port_num_or_name(port: Any, path: str) -> Causes:
    """Validate a port given as a number or as the name of a container port."""
    if isinstance(port, str):
        yield from validate_format(port, port_name_error, path)
    else:
        yield from validate_range(port or 0, path, 1, 65535)


def _validate_port_field(value: UntypedFields, path: str) -> Causes:
    yield from validate_port_num_or_name(value.get("port"), f"{path}.port")


HANDLER_TYPES = ("exec", "httpGet", "tcpSocket", "grpc", "sleep")
"""The handler types of probes and lifecycle hooks."""


def validate_single_handler(value: UntypedFields, path: str) -> Causes:
    """Validate that a probe or a lifecycle hook has exactly one handler."""
    handlers = [key for key in HANDLER_TYPES if value.get(key) is not None]
    if not handlers:
        yield Cause(path, REQUIRED, "must specify a handler type")
    for handler in handlers[1:]:
        yield Cause(f"{path}.{handler}", FORBIDDEN, "may not specify more than 1 handler type")


# -- rules for individual structs -----------------------------------------------------------------


def _validate_exec_action(value: UntypedFields, path: str) -> Causes:
    yield from validate_required(value.get("command"), f"{path}.command")


_DOWNWARD_METADATA_FIELDS = ("name", "namespace", "uid")
_ENV_DOWNWARD_PATHS = (
    *(f"metadata.{name}" for name in _DOWNWARD_METADATA_FIELDS),
    *("spec.nodeName", "spec.serviceAccountName"),
    *("status.hostIP", "status.hostIPs", "status.podIP", "status.podIPs"),
)
_VOLUME_DOWNWARD_PATHS = (
    *(f"metadata.{name}" for name in _DOWNWARD_METADATA_FIELDS),
    "metadata.labels",
    "metadata.annotations",
)


def _validate_field_ref(
    field_ref: UntypedFields, allowed_paths: tuple[str, ...], path: str
) -> Causes:
    """Validate a downward API fieldRef, which may also select one label or annotation by key."""
    text = string_field(field_ref, "fieldPath")
    name, bracket, key = text.partition("[")
    if not text:
        return
    if bracket and not (key.startswith("'") and key.endswith("']")):
        message = f"expected the key in single quotes, as in {name}['KEY'], found {text}"
        yield Cause(f"{path}.fieldPath", INVALID, message)
    elif bracket:
        key = key[1:-2]
        if name not in ("metadata.labels", "metadata.annotations"):
            yield Cause(path, INVALID, f"{name} does not support subscript")
        elif (error := qualified_name_error(key.lower())) is not None:
            yield Cause(path, INVALID, f"{key!r}: {error}")
    elif text not in allowed_paths:
        is_downward_path = text in (*_ENV_DOWNWARD_PATHS, *_VOLUME_DOWNWARD_PATHS)
        message = f"expected one of {', '.join(allowed_paths)}, found {text!r}"
        yield Cause(f"{path}.fieldPath", NOT_SUPPORTED if is_downward_path else INVALID, message)


def _validate_resource_field_ref(selector: UntypedFields, path: str) -> Causes:
    resource = string_field(selector, "resource")
    kind, _, name = resource.partition(".")
    is_known = kind in ("limits", "requests") and (
        name in STANDARD_CONTAINER_RESOURCES or name[:10] == "hugepages-"
    )
    if resource and not is_known:
        yield Cause(
            f"{path}.resource",
            NOT_SUPPORTED,
            f"expected a resource like limits.cpu, found {resource}",
        )


def _validate_env_var(value: UntypedFields, path: str) -> Causes:
    """Validate an environment variable, which has either a value or exactly one value source."""
    name = string_field(value, "name")
    source = value.get("valueFrom")
    yield from validate_format(name or None, env_var_name_error, f"{path}.name")
    if not isinstance(source, FrozenMap):
        return
    source_path = f"{path}.valueFrom"
    yield from _validate_field_ref(
        nested_object(source, "fieldRef"), _ENV_DOWNWARD_PATHS, f"{source_path}.fieldRef"
    )
    if not source:
        message = "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`..."
        yield Cause(source_path, INVALID, message)
    elif string_field(value, "value"):
        yield Cause(source_path, INVALID, "may not be specified when `value` is not empty")
    elif len(source) > 1:
        yield Cause(source_path, INVALID, "may not have more than one field specified at a time")


def _validate_env_from(value: UntypedFields, path: str) -> Causes:
    sources = sum(value.get(key) is not None for key in ("configMapRef", "secretRef"))
    if sources != 1:  # reported at the path of the list
        message = "expected one of: `configMapRef` or `secretRef`"
        yield Cause(path.rpartition("[")[0], INVALID, message)


def _validate_downward_api_file(value: UntypedFields, path: str) -> Causes:
    """Validate a downward API file (``validateDownwardAPIVolumeFile``).

    Like Kubernetes, this reports causes at the path of the volume source, not of the file.
    """
    path = path.rpartition(".items[")[0]
    yield from _validate_file_path_and_mode(value, path)
    if value.get("fieldRef") is None and value.get("resourceFieldRef") is None:
        yield Cause(path, REQUIRED, "one of fieldRef and resourceFieldRef is required")
    yield from _validate_field_ref(
        nested_object(value, "fieldRef"), _VOLUME_DOWNWARD_PATHS, f"{path}.fieldRef"
    )


def _validate_file_path_and_mode(value: UntypedFields, path: str) -> Causes:
    yield from _format_validator("path", relative_path_error)(value, path)
    yield from _range_validator(0, 0o777, "mode")(value, path)


_HOST_PATH_FILE_TYPES = ("DirectoryOrCreate", "Directory", "FileOrCreate", "File")
_HOST_PATH_DEVICE_TYPES = ("Socket", "CharDevice", "BlockDevice")


def _validate_host_path(value: UntypedFields, path: str) -> Causes:
    if ".." in string_field(value, "path").split("/"):
        yield Cause(f"{path}.path", INVALID, "must not contain '..'")
    type = string_field(value, "type")
    known = (*_HOST_PATH_FILE_TYPES, *_HOST_PATH_DEVICE_TYPES)
    yield from validate_one_of(type or None, known, f"{path}.type")


def _validate_nfs_source(value: UntypedFields, path: str) -> Causes:
    export_path = string_field(value, "path")
    if export_path and not export_path.startswith("/"):
        yield Cause(f"{path}.path", INVALID, "must be an absolute path")


def _validate_seccomp_profile(value: UntypedFields, path: str) -> Causes:
    type = string_field(value, "type")
    profile = value.get("localhostProfile")
    known = ("Localhost", "RuntimeDefault", "Unconfined")
    yield from validate_one_of(type or None, known, f"{path}.type")
    if type == "Localhost" and profile is None:
        yield Cause(f"{path}.localhostProfile", REQUIRED, "must be set when type is Localhost")
    elif type != "Localhost" and profile is not None:
        yield Cause(f"{path}.localhostProfile", INVALID, "can only be set when type is Localhost")


def _validate_host_alias(value: UntypedFields, path: str) -> Causes:
    yield from _format_validator("ip", ip_address_error)(value, path)
    for name in value.get("hostnames") or ():
        yield from validate_format(str(name), dns_subdomain_error, f"{path}.hostnames")


def _validate_dns_config(value: UntypedFields, path: str) -> Causes:
    servers = value.get("nameservers") or ()
    if len(servers) > 3:
        yield Cause(f"{path}.nameservers", INVALID, "must not have more than 3 nameservers")
    yield from validate_formats(map(str, servers), ip_address_error, f"{path}.nameservers")
    for number, option in enumerate(value.get("options") or ()):
        if isinstance(option, FrozenMap) and not string_field(option, "name"):
            yield Cause(f"{path}.options[{number}]", REQUIRED, "must not be empty")


def _validate_security_context(value: UntypedFields, path: str) -> Causes:
    yield from _USER_GROUP_ID_VALIDATOR(value, path)
    if value.get("privileged") is True and value.get("allowPrivilegeEscalation") is False:
        message = "cannot set `allowPrivilegeEscalation` to false and `privileged` to true"
        yield Cause(path, INVALID, message)


_MAX_INT32 = 2**31 - 1
_USER_GROUP_ID_VALIDATOR = _range_validator(0, _MAX_INT32, "runAsUser", "runAsGroup", "fsGroup")


def _validate_projected_volume(value: UntypedFields, path: str) -> Causes:
    yield from _DEFAULT_MODE_VALIDATOR(value, path)
    for _, source in enumerate_list_field(value, "sources"):
        token = source.get("serviceAccountToken")
        if token is not None and not token.get("path"):
            yield Cause(
                join_field_path(path, "path"), REQUIRED, "a serviceAccountToken requires a path"
            )


_DEFAULT_MODE_VALIDATOR = _range_validator(0, 0o777, "defaultMode")
_CONFIG_KEY_VALIDATOR = _format_validator("key", config_key_error)
_REFERENCE_NAME_VALIDATOR = _format_validator(
    "name", lambda name: dns_subdomain_error(re.sub("-$", "a", name)), needed=True
)


def _validate_supplemental_groups(value: UntypedFields, path: str) -> Causes:
    for number, group in enumerate(value.get("supplementalGroups") or ()):
        yield from validate_range(group, f"{path}.supplementalGroups[{number}]", 0, _MAX_INT32)


def _validate_key_selector(value: UntypedFields, path: str) -> Causes:
    """Validate a reference to a key of a named ConfigMap or Secret."""
    name = string_field(value, "name")
    yield from validate_format(name, dns_subdomain_error, f"{path}.name")
    yield from _CONFIG_KEY_VALIDATOR(value, path)


def _validate_volume(value: UntypedFields, path: str) -> Causes:
    yield from _format_validator("name", dns_label_error)(value, path)
    for source in [key for key in value if key != "name"][1:]:
        yield Cause(f"{path}.{source}", FORBIDDEN, "may not specify more than 1 volume type")


def _validate_volume_mount(value: UntypedFields, path: str) -> Causes:
    list_path = path.rpartition("[")[0]
    sub_path_fields = ("subPath", "subPathExpr")
    set_fields = [key for key in sub_path_fields if string_field(value, key)]
    if len(set_fields) > 1:
        message = "subPathExpr and subPath are mutually exclusive"
        yield Cause(f"{path}.subPathExpr", INVALID, message)
    for key in set_fields:
        yield from _format_validator(key, relative_path_error)(value, list_path)


def _validate_untyped_probe(value: UntypedFields, path: str) -> Causes:
    """Validate a probe that the model stores uninterpreted, such as a startup probe."""
    yield from validate_single_handler(value, path)
    yield from _range_validator(0, _MAX_INT32, *_PROBE_TIMING_FIELDS)(value, path)
    if value.get("successThreshold", 1) != 1:
        yield Cause(f"{path}.successThreshold", INVALID, "must be 1")
    yield from _range_validator(1, _MAX_INT32, "terminationGracePeriodSeconds")(value, path)


_PROBE_TIMING_FIELDS = (
    "initialDelaySeconds",
    "timeoutSeconds",
    "periodSeconds",
    "failureThreshold",
)


STRUCT_VALIDATORS: Mapping[str, StructValidator] = {
    "core/v1/Volume": _validate_volume,
    "core/v1/VolumeMount": _validate_volume_mount,
    "core/v1/Probe": _validate_untyped_probe,
    "core/v1/EnvVar": _validate_env_var,
    "core/v1/EnvFromSource": _validate_env_from,
    "core/v1/ConfigMapKeySelector": _validate_key_selector,
    "core/v1/SecretKeySelector": _validate_key_selector,
    "core/v1/ConfigMapEnvSource": _REFERENCE_NAME_VALIDATOR,
    "core/v1/SecretEnvSource": _REFERENCE_NAME_VALIDATOR,
    "core/v1/ResourceFieldSelector": _validate_resource_field_ref,
    "core/v1/ExecAction": _validate_exec_action,
    "core/v1/HTTPGetAction": _validate_port_field,
    "core/v1/TCPSocketAction": _validate_port_field,
    "core/v1/GRPCAction": _validate_port_field,
    "core/v1/LifecycleHandler": validate_single_handler,
    "core/v1/ConfigMapVolumeSource": _combine_validators(
        _format_validator("name", lambda _: None, needed=True), _DEFAULT_MODE_VALIDATOR
    ),
    "core/v1/SecretVolumeSource": _combine_validators(
        _format_validator("secretName", lambda _: None, needed=True), _DEFAULT_MODE_VALIDATOR
    ),
    "core/v1/ProjectedVolumeSource": _validate_projected_volume,
    "core/v1/DownwardAPIVolumeSource": _DEFAULT_MODE_VALIDATOR,
    "core/v1/DownwardAPIVolumeFile": _validate_downward_api_file,
    "core/v1/KeyToPath": _validate_file_path_and_mode,
    "core/v1/ServiceAccountTokenProjection": _range_validator(600, 2**32, "expirationSeconds"),
    "core/v1/HostPathVolumeSource": _validate_host_path,
    "core/v1/NFSVolumeSource": _validate_nfs_source,
    "core/v1/SeccompProfile": _validate_seccomp_profile,
    "core/v1/HostAlias": _validate_host_alias,
    "core/v1/PodDNSConfig": _validate_dns_config,
    "core/v1/SecurityContext": _validate_security_context,
    "core/v1/PodSecurityContext": _combine_validators(
        _USER_GROUP_ID_VALIDATOR, _validate_supplemental_groups
    ),
    "core/v1/SecretProjection": _format_validator("name", lambda _: None, needed=True),
    "core/v1/ConfigMapProjection": _format_validator("name", lambda _: None, needed=True),
    "meta/v1/LabelSelector": lambda said, at: validate_labels(
        nested_object(said, "matchLabels"), f"{at}.matchLabels"
    ),
    "batch/v1/PodFailurePolicyOnPodConditionsPattern": lambda said, at: validate_label_key(
        string_field(said, "type"), f"{at}.type"
    ),
    "core/v1/PodReadinessGate": _format_validator("conditionType", qualified_name_error),
    "core/v1/PodResourceClaim": _format_validator("name", dns_label_error),
    "core/v1/ClientIPConfig": _range_validator(1, 86400, "timeoutSeconds"),
}
"""Validation rules by struct name, applied in addition to the schema's checks."""
