"""Mapping between an object and its ``scale`` subresource: replica counts and the selector.

Models ``ScaleREST`` of apps/v1 and of customresource/etcd.go. A built-in workload has its replica
count in its spec; a custom resource has it at the path that its CRD specifies.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.structural.schema import Schema
from wavetank.model.api.times import format_time
from wavetank.model.apiserver.field_paths import Path
from wavetank.model.apiserver.managed_fields import Owned, disowned, managed_in, with_managed
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen

_SIGNS = {"In": "in", "NotIn": "notin"}


@frozen
class Scaled:
    """The scale of an object.

    - ``wanted``: the desired number of replicas, or None if it is unset.
    - ``replicas``: the observed number of replicas.
    - ``selector``: the label selector, as a string.
    """

    wanted: int | None
    replicas: int
    selector: str


def selector_text(selector: LabelSelector | None) -> str:
    """Format a label selector in string syntax: ``app=web,tier in (a,b)``."""
    if selector is None:
        return ""
    parts = [(key, f"{key}={value}") for key, value in selector.match_labels.items()]
    for each in selector.match_expressions:
        if each.operator in _SIGNS:
            text = f"{each.key} {_SIGNS[each.operator]} ({','.join(sorted(each.values))})"
        else:
            text = each.key if each.operator == "Exists" else f"!{each.key}"
        parts.append((each.key, text))
    return ",".join(text for _, text in sorted(parts))


def scaled(obj: Any, schema: Schema | None) -> Scaled:
    """Return the object's scale. ``schema`` is the schema of a custom kind."""
    if not isinstance(obj, CustomResource):
        replicas = obj.status.replicas
        return Scaled(obj.spec.replicas, replicas, selector_text(obj.spec.selector))
    paths = {} if schema is None else schema.scale
    wanted, replicas, selector = (
        _at(obj, paths.get(name, "")) for name in (SPEC, "statusReplicasPath", "labelSelectorPath")
    )
    return Scaled(
        wanted if type(wanted) is int else None,
        replicas if type(replicas) is int else 0,
        selector if isinstance(selector, str) else "",
    )


SPEC = "specReplicasPath"


def _at(obj: CustomResource, path: str) -> Any:
    """Return the value at a path such as ``.spec.replicas``, or None if it is absent."""
    first, *names = path.removeprefix(".").split(".")
    found = getattr(obj, first) if first in ("spec", "status") else None
    for name in names:
        found = found.get(name) if isinstance(found, FrozenMap) else None
    return found


def with_replicas(obj: Any, replicas: int, schema: Schema | None) -> Any:
    """Return the object with its desired replica count set."""
    if not isinstance(obj, CustomResource):
        return evolve(obj, spec=evolve(obj.spec, replicas=replicas))
    path = "" if schema is None else schema.scale.get(SPEC, "")
    first, *names = path.removeprefix(".").split(".")
    return evolve(obj, spec=_put(obj.spec, names, replicas)) if first == "spec" else obj


def _put(value: Any, names: list[str], replicas: int) -> Any:
    if not names:
        return replicas
    inside = value if isinstance(value, FrozenMap) else FrozenMap()
    return inside.set(names[0], _put(inside.get(names[0]), names[1:], replicas))


def scale_data(obj: Any, resource_version: int, schema: Schema | None = None) -> dict[str, Any]:
    """Return the object's Scale (autoscaling/v1) as JSON data."""
    object_meta, scale = obj.metadata, scaled(obj, schema)
    metadata = {
        "name": object_meta.name,
        "namespace": object_meta.namespace,
        "uid": object_meta.uid,
        "resourceVersion": str(resource_version),
        "creationTimestamp": format_time(object_meta.creation_timestamp),
    }
    return {
        "kind": "Scale",
        "apiVersion": "autoscaling/v1",
        "metadata": metadata,
        "spec": {"replicas": scale.wanted} if scale.wanted else {},
        "status": {"replicas": scale.replicas}
        | ({"selector": scale.selector} if scale.selector else {}),
    }


# -- ownership of the replicas field (managedfields/scalehandler.go) ------------------------------

_IN_SCALE = ("f:spec", "f:replicas")


def _in_object(schema: Schema | None) -> Path:
    if schema is None:
        return _IN_SCALE
    return tuple(f"f:{name}" for name in schema.scale.get(SPEC, "").split(".")[1:])


def owners_of_scale(
    scale: dict[str, Any], live: dict[str, Any], schema: Schema | None
) -> dict[str, Any]:
    """Return the Scale with those managers of the live object that own the replicas field."""
    owned, path = Owned(frozenset({_IN_SCALE}), scale["apiVersion"], ""), _in_object(schema)
    managed = managed_in(live)
    return with_managed(scale, {owner: owned for owner in managed if path in managed[owner].fields})


def owners_after_scale(scale: dict[str, Any], live: dict[str, Any], schema: Schema | None) -> Any:
    """Return the live object's ``managedFields`` merged with the Scale's, keeping their times.

    An Update under the Scale's API version is a distinct owner, so it gets a second entry.
    """
    replicas, version = frozenset({_in_object(schema)}), live["apiVersion"]
    before = managed_in(live)
    managed = disowned(before, replicas)
    for owner, owned in managed_in(scale).items():
        if _IN_SCALE in owned.fields:
            previous = before.get(owner, Owned(replicas, version, ""))
            managed[owner] = evolve(previous, fields=previous.fields | replicas)
    return with_managed(live, managed)["metadata"].get("managedFields")
