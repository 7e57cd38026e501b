"""Validation of the structs in uninterpreted fields, dispatched by their schema name.

Models the functions of ``pkg/apis/core/validation/validation.go`` that validate one struct wherever
it occurs. The OpenAPI schema gives each field's struct type, so each rule is declared once. Two
checks come from the schema and apply to all structs: required strings must not be empty, and enum
fields must have a known value.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, TypeAlias

from wavetank.model.api.causes import FORBIDDEN, INVALID, NOT_SUPPORTED, REQUIRED, Cause, join
from wavetank.model.api.json_mapping import ABSENT, Json, Rest
from wavetank.model.api.label_validation import key_is_good, labels_are_good, requirements_are_good
from wavetank.model.api.name_formats import (
    not_a_config_key,
    not_a_label,
    not_a_path_inside,
    not_a_port_name,
    not_a_qualified_name,
    not_a_subdomain,
    not_a_variable,
    not_an_address,
)
from wavetank.model.api.schema import openapi
from wavetank.model.api.selectors import Requirement
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.frozen_map import FrozenMap

Causes = Iterator[Cause]
StructRule: TypeAlias = Callable[[Rest, str], Causes]

MISSING = "the field is missing"
_TOLD_OTHERWISE = (
    "core/v1/ServiceAccountTokenProjection",
    "batch/v1/PodFailurePolicyOnExitCodesRequirement",
    "core/v1/PodSchedulingGate",
    "batch/v1/PodFailurePolicyOnPodConditionsPattern",
)


def carried_is_good(carried: Rest, struct: str, path: str) -> Causes:
    """Validate the uninterpreted fields of a ``struct`` object, including nested structs."""
    fields = openapi.struct(struct)
    for key, value in carried.items():
        field = fields.get(key)
        if field is None or value is None or value is ABSENT:
            continue
        at = join(path, key)
        if field.values and isinstance(value, str) and value not in field.values:
            yield Cause(at, NOT_SUPPORTED, f"expected one of {', '.join(field.values)}: {value!r}")
        yield from _inside(value, field.type, at)


def _inside(value: Json, type: str, path: str) -> Causes:
    if type.startswith("[]"):
        for number, item in enumerate(value if isinstance(value, tuple) else ()):
            yield from _inside(item, type[2:], f"{path}[{number}]")
    elif "/" in type and not type.startswith("{}") and isinstance(value, FrozenMap):
        yield from struct_is_good(value, type, path)


def struct_is_good(value: Rest, struct: str, path: str) -> Causes:
    """Validate one uninterpreted struct, recursively."""
    if struct.endswith("SelectorRequirement"):
        requirement = Requirement(
            text_of(value, "key"), text_of(value, "operator"), value.get("values") or ()
        )
        causes = requirements_are_good((requirement,), "", numbers=struct.startswith("core"))
        for cause in causes:
            yield Cause(cause.field.replace("[0]", path, 1), cause.reason, cause.message)
        return
    for key, field in openapi.struct(struct).items():
        if (
            field.required
            and field.type == "string"
            and key != "value"
            and not value.get(key)
            and struct not in _TOLD_OTHERWISE
        ):
            yield Cause(join(path, key), REQUIRED, MISSING)
    rule = RULES.get(struct)
    if rule is not None:
        yield from rule(value, path)
    yield from carried_is_good(value, struct, path)


# -- rules shared by several structs --------------------------------------------------------------


def _named(key: str, wrong: Callable[[str], str | None], *, needed: bool = False) -> StructRule:
    """Return a rule for a string field's format. With ``needed``, the field is always required."""

    def rule(value: Rest, path: str) -> Causes:
        text = text_of(value, key)
        if not text:
            if needed:
                yield Cause(join(path, key), REQUIRED, MISSING)
        elif (why := wrong(text)) is not None:
            yield Cause(join(path, key), INVALID, f"{text!r}: {why}")

    return rule


def _between(least: int, most: int, *keys: str) -> StructRule:
    """Return a rule that these integer fields, if set, are within inclusive bounds."""

    def rule(value: Rest, path: str) -> Causes:
        for key in keys:
            number = value.get(key)
            if isinstance(number, int) and not least <= number <= most:
                what = f"expected {least} to {most}, found {number}"
                yield Cause(join(path, key), INVALID, what)

    return rule


def _all(*rules: StructRule) -> StructRule:
    def every(value: Rest, path: str) -> Causes:
        for rule in rules:
            yield from rule(value, path)

    return every


def port_or_name(port: Any, path: str) -> Causes:
    """Validate a port given as a number or as the name of a container port."""
    if isinstance(port, str):
        if (why := not_a_port_name(port)) is not None:
            yield Cause(path, INVALID, f"{port!r}: {why}")
    elif not 1 <= (port or 0) <= 65535:
        yield Cause(path, INVALID, f"expected a port between 1 and 65535, found {port}")


def _with_port(value: Rest, path: str) -> Causes:
    yield from port_or_name(value.get("port"), f"{path}.port")


HANDLERS = ("exec", "httpGet", "tcpSocket", "grpc", "sleep")
"""The handler types of probes and lifecycle hooks."""


def one_handler(value: Rest, path: str) -> Causes:
    """Validate that a probe or a lifecycle hook has exactly one handler."""
    given = [key for key in HANDLERS if value.get(key) is not None]
    if not given:
        yield Cause(path, REQUIRED, "must specify a handler type")
    for handler in given[1:]:
        yield Cause(f"{path}.{handler}", FORBIDDEN, "may not specify more than 1 handler type")


# -- rules for individual structs -----------------------------------------------------------------


def _command(value: Rest, path: str) -> Causes:
    if not value.get("command"):
        yield Cause(f"{path}.command", REQUIRED, MISSING)


_BY_FIELD = ("name", "namespace", "uid")
_IN_VARIABLES = (
    *(f"metadata.{name}" for name in _BY_FIELD),
    *("spec.nodeName", "spec.serviceAccountName"),
    *("status.hostIP", "status.hostIPs", "status.podIP", "status.podIPs"),
)
_IN_FILES = (*(f"metadata.{name}" for name in _BY_FIELD), "metadata.labels", "metadata.annotations")
_AMOUNTS = ("cpu", "memory", "ephemeral-storage")


def _field_of_pod(field_ref: Rest, known: tuple[str, ...], path: str) -> Causes:
    """Validate a downward API fieldRef, which may also select one label or annotation by key."""
    text = text_of(field_ref, "fieldPath")
    name, bracket, key = text.partition("[")
    if not text:
        return
    if bracket and not (key.startswith("'") and key.endswith("']")):
        what = f"expected the key in single quotes, as in {name}['KEY'], found {text}"
        yield Cause(f"{path}.fieldPath", INVALID, what)
    elif bracket:
        key = key[1:-2]
        if name not in ("metadata.labels", "metadata.annotations"):
            yield Cause(path, INVALID, f"{name} does not support subscript")
        elif (why := not_a_qualified_name(key.lower())) is not None:
            yield Cause(path, INVALID, f"{key!r}: {why}")
    elif text not in known:
        supported = text in (*_IN_VARIABLES, *_IN_FILES)
        what = f"expected one of {', '.join(known)}, found {text!r}"
        yield Cause(f"{path}.fieldPath", NOT_SUPPORTED if supported else INVALID, what)


def _amount(selector: Rest, path: str) -> Causes:
    resource = text_of(selector, "resource")
    kind, _, name = resource.partition(".")
    is_known = kind in ("limits", "requests") and (name in _AMOUNTS or name[:10] == "hugepages-")
    if resource and not is_known:
        yield Cause(
            f"{path}.resource",
            NOT_SUPPORTED,
            f"expected a resource like limits.cpu, found {resource}",
        )


def _variable(value: Rest, path: str) -> Causes:
    """Validate an environment variable, which has either a value or exactly one value source."""
    name, source = text_of(value, "name"), value.get("valueFrom")
    if name and (why := not_a_variable(name)) is not None:
        yield Cause(f"{path}.name", INVALID, f"{name!r}: {why}")
    if not isinstance(source, FrozenMap):
        return
    at = f"{path}.valueFrom"
    yield from _field_of_pod(within(source, "fieldRef"), _IN_VARIABLES, f"{at}.fieldRef")
    if not source:
        what = "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`..."
        yield Cause(at, INVALID, what)
    elif text_of(value, "value"):
        yield Cause(at, INVALID, "may not be specified when `value` is not empty")
    elif len(source) > 1:
        yield Cause(at, INVALID, "may not have more than one field specified at a time")


def _variables_from(value: Rest, path: str) -> Causes:
    sources = sum(value.get(key) is not None for key in ("configMapRef", "secretRef"))
    if sources != 1:  # reported at the path of the list
        what = "expected one of: `configMapRef` or `secretRef`"
        yield Cause(path.rpartition("[")[0], INVALID, what)


def _file_about_pod(value: Rest, path: str) -> Causes:
    """Validate a downward API file (``validateDownwardAPIVolumeFile``).

    Like Kubernetes, this reports causes at the path of the volume source, not of the file.
    """
    path = path.rpartition(".items[")[0]
    yield from _inside_volume(value, path)
    if value.get("fieldRef") is None and value.get("resourceFieldRef") is None:
        yield Cause(path, REQUIRED, "one of fieldRef and resourceFieldRef is required")
    yield from _field_of_pod(within(value, "fieldRef"), _IN_FILES, f"{path}.fieldRef")


def _inside_volume(value: Rest, path: str) -> Causes:
    """Validate the path and the mode of a file in a volume."""
    yield from _named("path", not_a_path_inside)(value, path)
    yield from _between(0, 0o777, "mode")(value, path)


_HOST_PATHS = ("DirectoryOrCreate", "Directory", "FileOrCreate", "File")
_HOST_DEVICES = ("Socket", "CharDevice", "BlockDevice")


def _host_path(value: Rest, path: str) -> Causes:
    if ".." in text_of(value, "path").split("/"):
        yield Cause(f"{path}.path", INVALID, "must not contain '..'")
    type, known = text_of(value, "type"), (*_HOST_PATHS, *_HOST_DEVICES)
    if type and type not in known:
        yield Cause(f"{path}.type", NOT_SUPPORTED, f"expected one of {', '.join(known)}: {type!r}")


def _nfs(value: Rest, path: str) -> Causes:
    place = text_of(value, "path")
    if place and not place.startswith("/"):
        yield Cause(f"{path}.path", INVALID, "must be an absolute path")


def _seccomp(value: Rest, path: str) -> Causes:
    type, profile = text_of(value, "type"), value.get("localhostProfile")
    known = ("Localhost", "RuntimeDefault", "Unconfined")
    if type and type not in known:
        yield Cause(f"{path}.type", NOT_SUPPORTED, f"expected one of {', '.join(known)}: {type!r}")
    if type == "Localhost" and profile is None:
        yield Cause(f"{path}.localhostProfile", REQUIRED, "must be set when type is Localhost")
    elif type != "Localhost" and profile is not None:
        yield Cause(f"{path}.localhostProfile", INVALID, "can only be set when type is Localhost")


def _host_alias(value: Rest, path: str) -> Causes:
    yield from _named("ip", not_an_address)(value, path)
    for name in value.get("hostnames") or ():
        if (why := not_a_subdomain(str(name))) is not None:
            yield Cause(f"{path}.hostnames", INVALID, f"{name!r}: {why}")


def _dns(value: Rest, path: str) -> Causes:
    servers = value.get("nameservers") or ()
    if len(servers) > 3:
        yield Cause(f"{path}.nameservers", INVALID, "must not have more than 3 nameservers")
    for number, server in enumerate(servers):
        if (why := not_an_address(str(server))) is not None:
            yield Cause(f"{path}.nameservers[{number}]", INVALID, f"{server!r}: {why}")
    for number, option in enumerate(value.get("options") or ()):
        if isinstance(option, FrozenMap) and not text_of(option, "name"):
            yield Cause(f"{path}.options[{number}]", REQUIRED, "must not be empty")


def _allowed(value: Rest, path: str) -> Causes:
    """Validate a container's security context."""
    yield from _IDS(value, path)
    if value.get("privileged") is True and value.get("allowPrivilegeEscalation") is False:
        what = "cannot set `allowPrivilegeEscalation` to false and `privileged` to true"
        yield Cause(path, INVALID, what)


_OWNERS = 2**31 - 1
_IDS = _between(0, _OWNERS, "runAsUser", "runAsGroup", "fsGroup")


def _projected(value: Rest, path: str) -> Causes:
    yield from _MODE(value, path)
    for _, source in items_of(value, "sources"):
        token = source.get("serviceAccountToken")
        if token is not None and not token.get("path"):
            yield Cause(join(path, "path"), REQUIRED, "a serviceAccountToken requires a path")


_MODE = _between(0, 0o777, "defaultMode")
_KEY = _named("key", not_a_config_key)
_NAME = _named("name", lambda name: not_a_subdomain(re.sub("-$", "a", name)), needed=True)


def _groups(value: Rest, path: str) -> Causes:
    for number, group in enumerate(value.get("supplementalGroups") or ()):
        if not 0 <= group <= _OWNERS:
            yield Cause(f"{path}.supplementalGroups[{number}]", INVALID, f"expected 0 to {_OWNERS}")


def _key_of(value: Rest, path: str) -> Causes:
    """Validate a reference to a key of a named ConfigMap or Secret."""
    name = text_of(value, "name")
    if (why := not_a_subdomain(name)) is not None:
        yield Cause(f"{path}.name", INVALID, f"{name!r}: {why}")
    yield from _KEY(value, path)


def _volume(value: Rest, path: str) -> Causes:
    yield from _named("name", not_a_label)(value, path)
    for source in [key for key in value if key != "name"][1:]:
        yield Cause(f"{path}.{source}", FORBIDDEN, "may not specify more than 1 volume type")


def _mount(value: Rest, path: str) -> Causes:
    list_path, parts = path.rpartition("[")[0], ("subPath", "subPathExpr")
    given = [key for key in parts if text_of(value, key)]
    if len(given) > 1:
        what = "subPathExpr and subPath are mutually exclusive"
        yield Cause(f"{path}.subPathExpr", INVALID, what)
    for key in given:
        yield from _named(key, not_a_path_inside)(value, list_path)


def _startup(value: Rest, path: str) -> Causes:
    """Validate a probe that the model stores uninterpreted, such as a startup probe."""
    yield from one_handler(value, path)
    yield from _between(0, _OWNERS, *_TIMES)(value, path)
    if value.get("successThreshold", 1) != 1:
        yield Cause(f"{path}.successThreshold", INVALID, "must be 1")
    yield from _between(1, _OWNERS, "terminationGracePeriodSeconds")(value, path)


_TIMES = ("initialDelaySeconds", "timeoutSeconds", "periodSeconds", "failureThreshold")


RULES: Mapping[str, StructRule] = {
    "core/v1/Volume": _volume,
    "core/v1/VolumeMount": _mount,
    "core/v1/Probe": _startup,
    "core/v1/EnvVar": _variable,
    "core/v1/EnvFromSource": _variables_from,
    "core/v1/ConfigMapKeySelector": _key_of,
    "core/v1/SecretKeySelector": _key_of,
    "core/v1/ConfigMapEnvSource": _NAME,
    "core/v1/SecretEnvSource": _NAME,
    "core/v1/ResourceFieldSelector": _amount,
    "core/v1/ExecAction": _command,
    "core/v1/HTTPGetAction": _with_port,
    "core/v1/TCPSocketAction": _with_port,
    "core/v1/GRPCAction": _with_port,
    "core/v1/LifecycleHandler": one_handler,
    "core/v1/ConfigMapVolumeSource": _all(_named("name", lambda _: None, needed=True), _MODE),
    "core/v1/SecretVolumeSource": _all(_named("secretName", lambda _: None, needed=True), _MODE),
    "core/v1/ProjectedVolumeSource": _projected,
    "core/v1/DownwardAPIVolumeSource": _MODE,
    "core/v1/DownwardAPIVolumeFile": _file_about_pod,
    "core/v1/KeyToPath": _inside_volume,
    "core/v1/ServiceAccountTokenProjection": _between(600, 2**32, "expirationSeconds"),
    "core/v1/HostPathVolumeSource": _host_path,
    "core/v1/NFSVolumeSource": _nfs,
    "core/v1/SeccompProfile": _seccomp,
    "core/v1/HostAlias": _host_alias,
    "core/v1/PodDNSConfig": _dns,
    "core/v1/SecurityContext": _allowed,
    "core/v1/PodSecurityContext": _all(_IDS, _groups),
    "core/v1/SecretProjection": _named("name", lambda _: None, needed=True),
    "core/v1/ConfigMapProjection": _named("name", lambda _: None, needed=True),
    "meta/v1/LabelSelector": lambda said, at: labels_are_good(
        within(said, "matchLabels"), f"{at}.matchLabels"
    ),
    "batch/v1/PodFailurePolicyOnPodConditionsPattern": lambda said, at: key_is_good(
        text_of(said, "type"), f"{at}.type"
    ),
    "core/v1/PodReadinessGate": _named("conditionType", not_a_qualified_name),
    "core/v1/PodResourceClaim": _named("name", not_a_label),
    "core/v1/ClientIPConfig": _between(1, 86400, "timeoutSeconds"),
}
"""Validation rules by struct name, applied in addition to the schema's checks."""
