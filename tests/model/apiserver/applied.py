"""What the tests of server-side apply apply, and what came of it."""

from __future__ import annotations

from typing import Any

from wavetank.model.api.schema.openapi import struct_name_of
from wavetank.model.apiserver.apply import ApplyConflicts, apply

CONFIG_MAP, DEPLOYMENT = "core/v1/ConfigMap", "apps/v1/Deployment"
MORNING, NOON, EVENING = (f"2026-12-17T{hour}:00:00Z" for hour in ("08", "12", "18"))


def config_map(data: dict[str, str] | None, **metadata: Any) -> dict[str, Any]:
    obj = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "test-cm", **metadata}}
    return obj if data is None else {**obj, "data": data}


def deployment(**spec: Any) -> dict[str, Any]:
    kind = {"apiVersion": "apps/v1", "kind": "Deployment"}
    return {**kind, "metadata": {"name": "nginx"}, "spec": spec}


def containers(*items: dict[str, Any]) -> dict[str, Any]:
    return {"template": {"spec": {"containers": list(items)}}}


def apply_without_conflict(
    live: dict[str, Any] | None,
    config: dict[str, Any],
    manager: str = "kubectl",
    *,
    force: bool = False,
    now: str = MORNING,
    subresource: str = "",
) -> dict[str, Any]:
    """The object after an apply that has no conflicts."""
    struct = struct_name_of(config["apiVersion"], config["kind"])
    result = apply(live, config, manager, force, struct, now, subresource)
    assert not isinstance(result, ApplyConflicts), result.message
    return result


def conflicts(live: dict[str, Any], config: dict[str, Any], manager: str) -> ApplyConflicts:
    """Why an apply changes nothing."""
    struct = struct_name_of(config["apiVersion"], config["kind"])
    result = apply(live, config, manager, False, struct, NOON)
    assert isinstance(result, ApplyConflicts)
    return result


def fields_by_manager(obj: dict[str, Any]) -> dict[str, Any]:
    """By manager, the fields it owns, as ``fieldsV1``."""
    return {each["manager"]: each["fieldsV1"] for each in obj["metadata"].get("managedFields", [])}
