"""Field ownership (``metadata.managedFields``) and how updates change it.

Models apimachinery/pkg/util/managedfields. A manager owns the fields that it was the last to
change, with one entry per :class:`Owner`. Objects are JSON data as the server serializes them,
including defaults. An update is tracked before admission and the kind's strategy run. Only field
paths are stored, so entries for other API versions of the kind are compared without conversion.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any, TypeAlias

from wavetank.model.api.schema import openapi
from wavetank.model.api.schema.always_serialized import unset
from wavetank.model.api.schema.merge_schema import Schema, shape_of
from wavetank.model.apiserver.field_paths import Fields, fields_in, is_tree, tree_of
from wavetank.model.apiserver.structured_merge import Comparison, compare
from wavetank.model.evolve import evolve
from wavetank.model.values import frozen

UPDATE, APPLY = "Update", "Apply"

MOST_UPDATERS = 10
"""Maximum number of Update entries; beyond it, the oldest are merged."""

ANCIENT = "ancient-changes"
"""The manager name of merged entries."""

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
"""Fields that no manager owns, because they identify the object or are set by the server."""

RESET: Mapping[str | None, str] = {"": "f:status", "status": "f:spec", "finalize": "f:status"}
"""For each subresource, the top-level field that a write to it never takes ownership of."""


@frozen(order=True)
class Owner:
    """The identity of a ``managedFields`` entry.

    - ``operation``: Apply or Update.
    - ``manager``: the field manager's name.
    - ``api_version``: the API version of the write; "" for Apply, which keeps one entry across
      versions.
    - ``subresource``: the subresource written, or "" for the object itself.
    """

    operation: str
    manager: str
    api_version: str
    subresource: str


@frozen
class Owned:
    """The contents of a ``managedFields`` entry.

    - ``fields``, ``api_version``: the owned paths, and the API version that they refer to.
    - ``time``: the API timestamp of when the owner last acquired fields or changed their values; ""
      if unknown.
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
    """Return the new object with ``managedFields`` in which the manager owns what it changed.

    - ``live``: the stored object, or None on create.
    - ``now``: the current time as an API timestamp.
    - ``resets``: ignore fields that a write to the subresource cannot change. Releases before 1.21
      count them.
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
    """Return field ownership after ``owner`` has updated ``live`` to ``new``."""
    comparison = changes(live, new, schema, owner.subresource if resets else None)
    result = disowned(managed, comparison.written | comparison.removed)
    taken = comparison.written - UNOWNED
    if taken:
        before = result[owner].fields if owner in result else frozenset()
        result[owner] = Owned(before | taken, owner.api_version, now)
    return result


def changes(
    live: dict[str, Any] | None, new: dict[str, Any], schema: Schema, subresource: str | None
) -> Comparison:
    """Return the changed fields, limited to those that a write to the subresource can change.

    If ``subresource`` is None, all fields count.
    """
    found = compare(as_written(live or {}, schema), as_written(new, schema), shape_of(schema))
    sets = (found.written, found.removed)
    return Comparison(*(without_reset(each, subresource, schema) for each in sets))


def without_reset(fields: Fields, subresource: str | None, schema: Schema) -> Fields:
    """Return the subset of the fields that a write to the subresource can change."""
    if subresource == "status" and schema == "apps/v1/Deployment":
        fields = frozenset(path for path in fields if path[:2] != ("f:metadata", "f:labels"))
    return frozenset(path for path in fields if RESET.get(subresource) not in path[:1])


def disowned(managed: Managed, fields: Fields) -> Managed:
    """Remove the fields from all owners, and drop entries that become empty."""
    remaining = {
        owner: evolve(owned, fields=owned.fields - fields) for owner, owned in managed.items()
    }
    return {owner: owned for owner, owned in remaining.items() if owned.fields}


def capped(managed: Managed) -> Managed:
    """Merge the oldest Update entries of each API version while there are too many."""
    updates = [owner for owner in managed if owner.operation == UPDATE]
    updates.sort(key=lambda owner: (managed[owner].time, owner.manager, owner))
    result, first = dict(managed), dict[str, Owner]()
    excess = len(updates) - MOST_UPDATERS
    for owner in updates:
        if excess <= 0:
            break
        version = owner.api_version
        if version not in first:
            first[version] = owner
            continue
        bucket = Owner(UPDATE, ANCIENT, version, "")
        if bucket not in result:
            result[bucket] = result.pop(first[version])
        result[bucket] = evolve(result[owner], fields=result[owner].fields | result[bucket].fields)
        del result[owner]
        excess -= 1
    return result


# -- objects --------------------------------------------------------------------------------------


def owner_of(obj: dict[str, Any], operation: str, manager: str, subresource: str) -> Owner:
    """Return the :class:`Owner` for a write of this object."""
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
"""Struct fields that the server serializes even when empty, because they are not pointers in Go.

The published schema does not contain this information.
"""


def as_written(obj: dict[str, Any], schema: Schema) -> dict[str, Any]:
    """Return the object with the fields that the server always serializes for its kind.

    As a result, creating an object does not make a manager the owner of ``spec``, or of a
    ``replicas`` field that has always been 0.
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
"""For each struct, the optional fields that are always serialized, like required ones."""


@cache
def _always(struct: str) -> tuple[tuple[str, str, Any], ...]:
    """Return (name, struct or "", empty value) for each field that a struct always serializes."""
    fields: list[tuple[str, str, Any]] = []
    for name, field in openapi.struct(struct).items():
        is_serialized = name in WRITTEN_EMPTY or field.type == "core/v1/VolumeResourceRequirements"
        # A pointer in that struct.
        is_serialized = is_serialized and struct != "core/v1/ReplicationControllerSpec"
        if name in unset(struct):
            fields.append((name, "", unset(struct)[name]))
        elif is_serialized and "/" in field.type:
            fields.append((name, field.type, {}))
        elif field.required or name in _NEVER_OMITTED.get(struct, ()):
            fields.append((name, "", _ZEROS.get(field.type)))
    return tuple(fields)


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
    """Return the field ownership that an update starts from.

    A client may set ``managedFields`` itself, or clear it with ``[{}]``. Omitting it leaves it
    unchanged, as does any write to a subresource.
    """
    if subresource:
        return managed_in(live or {})
    return {} if _entries(new) == [{}] else managed_in(new) or managed_in(live or {})


def _entries(obj: dict[str, Any]) -> Any:
    return obj.get("metadata", {}).get("managedFields") or []


def managed_in(obj: dict[str, Any]) -> Managed:
    """Parse a decoded object's ``managedFields``; the result is empty if any entry is invalid."""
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
    """Return the object with its ``managedFields`` replaced."""
    metadata = {
        key: item for key, item in (obj.get("metadata") or {}).items() if key != "managedFields"
    }
    if managed:
        order = sorted(managed, key=lambda owner: (owner.operation, managed[owner].time, owner))
        metadata["managedFields"] = [_entry(owner, managed[owner]) for owner in order]
    return {**obj, "metadata": metadata}


def same_but_for_times(old: Any, new: Any) -> bool:
    """Return whether two typed objects differ only in ``managedFields`` times (a no-op update)."""
    if evolve(new, metadata=evolve(new.metadata, rest=old.metadata.rest)) != old:
        return False
    old_entries, new_entries = (
        frozenset(entry.discard("time") for entry in each.metadata.rest.get("managedFields") or ())
        for each in (old, new)
    )
    return old_entries == new_entries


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
