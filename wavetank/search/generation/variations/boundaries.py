"""Boundary values for the fields of a manifest, derived from their types in the OpenAPI schema.

A change has a name such as ``JobSpec.backoffLimit=max``, and applies wherever a manifest has that
field, even as None. Whether the result is valid is for the API server to decide.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import cache
from typing import Any

from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.schema import openapi
from wavetank.model.api.schema.omitempty import is_written
from wavetank.search.generation.draft import Manifest, copied

INT32_MAX = 2**31 - 1

_POD_COUNTS = ("replicas", "parallelism", "completions", "minReplicas", "maxReplicas")
"""The fields whose largest value would make the cluster large."""

_FIXED = ("ObjectMeta.name", "ObjectMeta.namespace", "NodeStatus.conditions")
"""The fields that identify an object, or that the kubelet reports."""


def _each_value(amount: str) -> Callable[[Any], Any]:
    return lambda old: old and dict.fromkeys(old, amount)


_NUMBERS: Mapping[str, Any] = {
    "0": 0,
    "1": 1,
    "max": INT32_MAX,
    "-1": -1,
}

_VALUES: Mapping[str, Mapping[str, Any]] = {
    "int32": _NUMBERS,
    "int64": _NUMBERS,
    "intstr": {**_NUMBERS, "0%": "0%", "1%": "1%", "100%": "100%"},
    "bool": {"opposite": lambda old: not old},
    "string": {"empty": "", "other": lambda old: f"{old or ''}x"},
    "quantity": {"0": "0", "tiny": "1m", "huge": "1P"},
    "{}quantity": {"0": _each_value("0"), "1": _each_value("1"), "huge": _each_value("1T")},
    "{}string": {"blank": _each_value("")},
    "[]": {"twice": lambda old: old and [*old, old[0]], "reversed": lambda old: old and old[::-1]},
    "meta/v1/LabelSelector": {"empty": {}},
}
"""The named values of each type. A function computes one from the present value."""


@cache
def _values(struct: str, key: str) -> Mapping[str, Any]:
    field, prefix = openapi.struct(struct)[key], field_name(struct, key)
    values = dict(_VALUES.get("[]" if field.type.startswith("[]") else field.type, {}))
    if field.values:
        values = {each: each for each in field.values}
    if key in _POD_COUNTS:
        del values["max"]
    elif prefix == "RollingUpdateDeployment.maxSurge":
        values["max"] = 6  # proportional scaling creates that many further pods
    elif prefix.startswith("RollingUpdateDaemonSet."):
        values["max"] = 100  # these count nodes, and no generated cluster has as many
    values = {name: v for name, v in values.items() if is_written(v, struct, key, field)}
    if prefix == "OwnerReference.apiVersion":
        values["empty"] = None  # invalid either way, but the model accepts "" for a built-in kind
    if not field.required:  # Kubernetes takes most empty values for unset
        values["unset"] = None
    is_fixed = prefix in _FIXED or key == "metadata" or is_envelope(struct, key)
    return {} if is_fixed else {f"{prefix}={name}": value for name, value in values.items()}


def is_envelope(struct: str, key: str) -> bool:
    """Return whether a field is one of those that every kind of object has."""
    return key in ("kind", "apiVersion", "spec", "status") and "metadata" in openapi.struct(struct)


def field_name(struct: str, key: str) -> str:
    """Return a name such as ``JobSpec.parallelism``."""
    return f"{struct.rpartition('/')[2]}.{key}"


def struct_of(kind: str) -> str:
    """Return the name of a kind's struct in the schema."""
    return openapi.struct_of(KINDS[kind].api_version, kind) or ""


def structs_in(data: Any, struct: str) -> Iterator[tuple[str, Manifest]]:
    """Yield each JSON object in the data that is a struct, after the struct's name."""
    for each in data if isinstance(data, list | tuple) else (data,):
        if isinstance(each, dict):
            yield struct, each
            fields = openapi.struct(struct)
            for key, value in each.items():
                if value is not None and key in fields and "/" in fields[key].type:
                    items = list(value.values()) if fields[key].type.startswith("{}") else value
                    yield from structs_in(items, fields[key].type.lstrip("[]{}"))


def boundary_names(manifest: Manifest) -> Iterator[str]:
    """Yield the names of the changes that alter a manifest."""
    for struct, data in structs_in(manifest, struct_of(manifest["kind"])):
        for key, old in data.items():
            for name, value in _values(struct, key).items():
                if (value(old) if callable(value) else value) != old:
                    yield name


def with_boundary(manifest: Manifest, name: str) -> Manifest:
    """Return a copy of the manifest with the named change."""
    result: Manifest = copied(manifest)
    key = name.partition("=")[0].partition(".")[2]
    for struct, data in list(structs_in(result, struct_of(manifest["kind"]))):
        if key in data and name in (values := _values(struct, key)):
            data[key] = values[name](data[key]) if callable(values[name]) else values[name]
    return result
