"""Who owns which field of an object: ``metadata.managedFields``, and how updates change it.

Models apimachinery/pkg/util/managedfields. Rules of this file: a manager owns what it wrote last,
one entry for each way in which it writes. Objects are JSON data as the server writes them, with
their defaults; an update is tracked before admission and the kind's strategy have their say. Only
fields' paths are kept, so entries of other versions of the kind are compared as if of this one.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any, TypeAlias

from attrs import frozen

from wavetank.model.api.schema import openapi
from wavetank.model.api.schema.shapes import Schema, shape_of
from wavetank.model.api.schema.unset import unset
from wavetank.model.apiserver.by_shape import Comparison, compare
from wavetank.model.apiserver.field_paths import Fields, fields_in, is_tree, tree_of
from wavetank.model.evolve import evolve

UPDATE, APPLY = "Update", "Apply"

MOST_UPDATERS = 10
"""How many entries updates may have; the oldest are merged."""

ANCIENT = "ancient-changes"
"""The manager of the fields of merged entries."""

_IDENTITY = (
    "name",
    "namespace",
    "creationTimestamp",
    "selfLink",
    "uid",
    "clusterName",
    "generation",
    "managedFields",
    "resourceVersion",
)

UNOWNED: Fields = frozenset(
    {("f:apiVersion",), ("f:kind",), ("f:metadata",)}
    | {("f:metadata", f"f:{name}") for name in _IDENTITY}
)
"""What nobody owns: it tells which object it is, or is the server's."""

RESET: Mapping[str | None, str] = {"": "f:status", "status": "f:spec", "finalize": "f:status"}
"""By subresource, what a write there does not come to own, whatever it says."""


@frozen(order=True)
class Owner:
    """Whoever writes, in one way.

    ``operation``: Apply or Update. ``manager``: its name. ``api_version``: it writes with, "" for
    Apply, whose entry moves to a new version. ``subresource``: "" for the object itself.
    """

    operation: str
    manager: str
    api_version: str
    subresource: str


@frozen
class Owned:
    """What an owner has.

    ``fields``: their paths, in ``api_version``. ``time``: when it last took some or changed their
    values, as in the API, "" when nobody knows.
    """

    fields: Fields
    api_version: str
    time: str


Managed: TypeAlias = dict[Owner, Owned]


def track_update(
    live: dict[str, Any] | None,
    new: dict[str, Any],
    manager: str,
    schema: Schema,
    now: str,
    subresource: str = "",
    *,
    resets: bool = True,
) -> dict[str, Any]:
    """The new object with ``managedFields``: what it says otherwise is the manager's now.

    ``live``: the object before, None when it is created. ``now``: the time, as in the API.
    ``resets``: what a write to the subresource cannot change does not count; before 1.21 it did.
    """
    managed = _managed_by_now(live, new, subresource)
    if live is None or managed:
        owner = owner_of(new, UPDATE, manager, subresource)
        managed = capped(updated(live, new, managed, owner, schema, now, resets=resets))
    return with_managed(new, managed)


def updated(
    live: dict[str, Any] | None,
    new: dict[str, Any],
    managed: Managed,
    owner: Owner,
    schema: Schema,
    now: str,
    *,
    resets: bool = True,
) -> Managed:
    """Who owns what after the owner has made the live object the new one."""
    comparison = changes(live, new, schema, owner.subresource if resets else None)
    left = disowned(managed, comparison.written | comparison.removed)
    taken = comparison.written - UNOWNED
    if taken:
        before = left[owner].fields if owner in left else frozenset()
        left[owner] = Owned(before | taken, owner.api_version, now)
    return left


def changes(
    live: dict[str, Any] | None, new: dict[str, Any], schema: Schema, subresource: str | None
) -> Comparison:
    """What the new object says otherwise, as far as a write to that subresource counts.

    ``subresource``: None for one to which everything does.
    """
    found = compare(as_written(live or {}, schema), as_written(new, schema), shape_of(schema))
    sets = (found.written, found.removed)
    return Comparison(*(without_reset(each, subresource, schema) for each in sets))


def without_reset(fields: Fields, subresource: str | None, schema: Schema) -> Fields:
    """The fields that a write to that subresource can change."""
    if subresource == "status" and schema == "apps/v1/Deployment":
        fields = frozenset(path for path in fields if path[:2] != ("f:metadata", "f:labels"))
    return frozenset(path for path in fields if RESET.get(subresource) not in path[:1])


def disowned(managed: Managed, fields: Fields) -> Managed:
    """Nobody owns the fields any longer; who owns nothing has no entry."""
    left = {owner: evolve(owned, fields=owned.fields - fields) for owner, owned in managed.items()}
    return {owner: owned for owner, owned in left.items() if owned.fields}


def capped(managed: Managed) -> Managed:
    """With the oldest updates of each version merged, as long as there are too many."""
    updates = [owner for owner in managed if owner.operation == UPDATE]
    updates.sort(key=lambda owner: (managed[owner].time, owner.manager, owner))
    left, first = dict(managed), dict[str, Owner]()
    over = len(updates) - MOST_UPDATERS
    for owner in updates:
        if over <= 0:
            break
        version = owner.api_version
        if version not in first:
            first[version] = owner
            continue
        bucket = Owner(UPDATE, ANCIENT, version, "")
        if bucket not in left:
            left[bucket] = left.pop(first[version])
        left[bucket] = evolve(left[owner], fields=left[owner].fields | left[bucket].fields)
        del left[owner]
        over -= 1
    return left


# -- objects --------------------------------------------------------------------------------------


def owner_of(obj: dict[str, Any], operation: str, manager: str, subresource: str) -> Owner:
    """Who writes this object."""
    version = str(obj.get("apiVersion", "")) if operation == UPDATE else ""
    return Owner(operation, manager, version, subresource)


WRITTEN_EMPTY = frozenset(
    {
        "metadata",
        "spec",
        "status",
        "template",
        "jobTemplate",
        "strategy",
        "updateStrategy",
        "loadBalancer",
        "daemonEndpoints",
        "kubeletEndpoint",
        "nodeInfo",
        "source",
    }
)
"""Fields whose struct the server writes although it is empty (in Go it is no pointer).

The published schema does not tell.
"""


def as_written(obj: dict[str, Any], schema: Schema) -> dict[str, Any]:
    """The object with what the server writes of every such object.

    So nobody owns ``spec``, or ``replicas`` that were 0 all along, because they created the object.
    """
    return _as_written(obj, schema) if isinstance(schema, str) else obj


_ZEROS: Mapping[str, Any] = {"string": "", "bool": False, "int32": 0, "int64": 0}

_NEVER_OMITTED: Mapping[str, tuple[str, ...]] = {
    "meta/v1/ObjectMeta": ("creationTimestamp",),
    "apps/v1/StatefulSetSpec": ("serviceName",),
    "policy/v1/PodDisruptionBudgetStatus": (
        *("currentHealthy", "desiredHealthy", "disruptionsAllowed", "expectedPods"),
    ),
    "scheduling/v1/PriorityClass": ("value",),
}
"""By struct: fields that are written like required ones."""


@cache
def _always(struct: str) -> tuple[tuple[str, str, Any], ...]:
    """Of what a struct always says: the field's name, its struct or "", its value when empty."""
    found: list[tuple[str, str, Any]] = []
    for name, field in openapi.struct(struct).items():
        is_there = name in WRITTEN_EMPTY or field.type == "core/v1/VolumeResourceRequirements"
        is_there = is_there and struct != "core/v1/ReplicationControllerSpec"  # a pointer there
        if name in unset(struct):
            found.append((name, "", unset(struct)[name]))
        elif is_there and "/" in field.type:
            found.append((name, field.type, {}))
        elif field.required or name in _NEVER_OMITTED.get(struct, ()):
            found.append((name, "", _ZEROS.get(field.type)))
    return tuple(found)


def _as_written(obj: Any, struct: str) -> dict[str, Any]:
    out = dict(obj) if isinstance(obj, dict) else {}
    for name, inside, empty in _always(struct):
        if inside:
            out[name] = _as_written(out.get(name), inside)
        elif name not in out:
            out[name] = empty
    return out


# -- managedFields --------------------------------------------------------------------------------


def _managed_by_now(live: dict[str, Any] | None, new: dict[str, Any], subresource: str) -> Managed:
    """Who owned what before the update.

    A client may write the managers itself, or have them dropped with ``[{}]``. One that does not
    know them, and sends none, changes nothing; nor does anybody by way of a subresource.
    """
    if subresource:
        return managed_in(live or {})
    return {} if _entries(new) == [{}] else managed_in(new) or managed_in(live or {})


def _entries(obj: dict[str, Any]) -> Any:
    return obj.get("metadata", {}).get("managedFields") or []


def managed_in(obj: dict[str, Any]) -> Managed:
    """Who owns what by a decoded object's ``managedFields``; nobody if an entry makes no sense."""
    managed: Managed = {}
    for entry in _entries(obj):
        tree: Any = entry.get("fieldsV1", {}) if isinstance(entry, dict) else None
        if not is_tree(tree) or entry.get("fieldsType") != "FieldsV1":
            return {}
        if entry.get("operation") not in (APPLY, UPDATE) or not entry.get("apiVersion"):
            return {}
        texts = (entry.get(key, "") for key in ("manager", "apiVersion", "time", "subresource"))
        manager, version, time, subresource = map(str, texts)
        is_apply = entry["operation"] == APPLY
        owner = Owner(entry["operation"], manager, "" if is_apply else version, subresource)
        managed[owner] = Owned(fields_in(tree), version, time)
    return managed


def with_managed(obj: dict[str, Any], managed: Managed) -> dict[str, Any]:
    """The object with these managers and no others."""
    metadata = {
        key: item for key, item in (obj.get("metadata") or {}).items() if key != "managedFields"
    }
    if managed:
        order = sorted(managed, key=lambda owner: (owner.operation, managed[owner].time, owner))
        metadata["managedFields"] = [_entry(owner, managed[owner]) for owner in order]
    return {**obj, "metadata": metadata}


def same_but_for_times(old: Any, new: Any) -> bool:
    """Whether two typed objects differ only in when their managers came: that is not written."""
    if evolve(new, metadata=evolve(new.metadata, rest=old.metadata.rest)) != old:
        return False
    was, now = (
        frozenset(entry.discard("time") for entry in each.metadata.rest.get("managedFields") or ())
        for each in (old, new)
    )
    return was == now


def _entry(owner: Owner, owned: Owned) -> dict[str, Any]:
    entry = {
        "manager": owner.manager,
        "operation": owner.operation,
        "apiVersion": owned.api_version,
        "time": owned.time,
        "fieldsType": "FieldsV1",
        "fieldsV1": tree_of(owned.fields),
        "subresource": owner.subresource,
    }
    return {key: item for key, item in entry.items() if item != ""}
