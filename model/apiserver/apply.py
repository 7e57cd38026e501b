"""Server-side apply: merges an applied configuration and tracks field ownership.

Models the "Server-Side Apply" page of the Kubernetes documentation, merge.Updater of
structured-merge-diff and apimachinery/pkg/util/managedfields. The configuration is merged into the
live object field by field, according to the kind's schema. A field that the manager owned and now
omits is removed, unless another manager owns it. Changing a value that another manager owns is a
conflict, unless ``force`` is set.
"""

from __future__ import annotations

from itertools import groupby
from typing import Any

from wavetank.model.api.causes import UNKNOWN, Cause
from wavetank.model.api.codec import same_json
from wavetank.model.api.schema import openapi
from wavetank.model.api.schema.merge_schema import Schema, Shape, shape_of
from wavetank.model.api.structural.prune_and_default import undeclared
from wavetank.model.apiserver.field_paths import NO_FIELDS, Fields, Path, in_order, text_of, tree_of
from wavetank.model.apiserver.json_patch import check_depth
from wavetank.model.apiserver.last_applied import KUBECTL, still_as_applied, with_last_applied
from wavetank.model.apiserver.managed_fields import (
    APPLY,
    UNOWNED,
    UPDATE,
    Managed,
    Owned,
    Owner,
    changes,
    disowned,
    managed_in,
    owner_of,
    updated,
    with_managed,
    without_reset,
)
from wavetank.model.apiserver.patch import without_nulls
from wavetank.model.apiserver.patch_errors import malformed, unexpected
from wavetank.model.apiserver.structured_merge import (
    fields_of,
    indistinct,
    merged,
    with_named,
    without,
)
from wavetank.model.values import frozen

BEFORE_FIRST_APPLY = "before-first-apply"
"""The manager assigned to the existing fields when an object without managers is first applied."""


@frozen
class Conflicts:
    """A rejected apply: it would change fields that other managers own.

    ``fields`` holds the conflicting (owner, path) pairs, in order.
    """

    fields: tuple[tuple[Owner, Path], ...]

    code = 409
    reason = "Conflict"

    @property
    def causes(self) -> tuple[Cause, ...]:
        """Return one cause per conflicting field."""
        return tuple(
            Cause(text_of(path), "FieldManagerConflict", f"conflict with {_named(owner)}")
            for owner, path in self.fields
        )

    @property
    def message(self) -> str:
        """Return the error message, in the API server's wording."""
        if len(self.fields) == 1:
            ((owner, path),) = self.fields
            return f"Apply failed with 1 conflict: conflict with {_named(owner)}: {text_of(path)}"
        lines = []
        for owner, fields in groupby(self.fields, key=lambda each: each[0]):
            lines.append(f"conflicts with {_named(owner)}:")
            lines.extend(f"- {text_of(path)}" for _, path in fields)
        return f"Apply failed with {len(self.fields)} conflicts: " + "\n".join(lines)


def _named(owner: Owner) -> str:
    name = f'"{owner.manager}"'
    if owner.subresource:
        name += f' with subresource "{owner.subresource}"'
    return f"{name} using {owner.api_version}" if owner.operation == UPDATE else name


def apply(
    live: dict[str, Any] | None,
    applied: dict[str, Any],
    manager: str,
    force: bool,
    schema: Schema,
    now: str,
    subresource: str = "",
    *,
    resets: bool = True,
) -> dict[str, Any] | Conflicts:
    """Apply a manager's configuration; return the object with ``managedFields``, or the conflicts.

    - ``live``: the stored object, or None if it does not exist.
    - ``force``: take ownership of conflicting fields.
    - ``resets``: false for a kind whose status is written together with the rest of the object.

    The result has yet to be decoded: it may contain nulls, and new parts have no defaults. Raises
    ``Unpatchable`` if the configuration is malformed.
    """
    part = subresource if resets else None
    undecodable = _check(live, applied, schema)
    result = _apply(live, applied, manager, force, schema, now, part)
    if isinstance(result, Conflicts):
        return result
    if undecodable:
        raise unexpected(f"failed to convert new object: {undecodable}")
    return with_last_applied(result, applied) if manager == KUBECTL else result


def _apply(
    live: dict[str, Any] | None,
    applied: dict[str, Any],
    manager: str,
    force: bool,
    schema: Schema,
    now: str,
    subresource: str | None,
) -> dict[str, Any] | Conflicts:
    shape = shape_of(schema)
    managed = _managed_before(live, schema, now, subresource or "")
    owner = owner_of(applied, APPLY, manager, subresource or "")
    before = managed.get(owner)
    last_fields = NO_FIELDS if before is None else before.fields
    applied_fields = without_reset(fields_of(applied, shape), subresource, schema)
    version = str(applied.get("apiVersion", ""))
    managed[owner] = Owned(applied_fields, version, now)
    new = applied if live is None else merged(_bare(live), applied, shape)
    new = _pruned(new, last_fields, managed, shape)
    comparison = changes(live, new, schema, subresource)
    client_applied = still_as_applied(live or {}, schema) if manager == KUBECTL else NO_FIELDS
    conflicts = _conflicts(managed, comparison.written - client_applied, owner)
    if conflicts and not force:
        return Conflicts(conflicts)
    managed = disowned(managed, comparison.written | comparison.removed)
    if live is not None and same_json(_bare(live), new):
        now = "" if before is None else before.time
    managed[owner] = Owned(applied_fields - UNOWNED, version, now)
    if not managed[owner].fields:
        del managed[owner]
    return with_managed(new, managed)


def _check(live: dict[str, Any] | None, applied: dict[str, Any], schema: Schema) -> str:
    """Raise for a malformed configuration. Return any error that only affects decoding, or ""."""
    if not isinstance(applied, dict):
        raise malformed("expected an object")
    check_depth(applied)
    stripped = without_nulls(applied)
    metadata = stripped.get("metadata", {})
    if isinstance(metadata, dict) and "managedFields" in metadata:
        raise malformed("metadata.managedFields must be nil")
    version = applied.get("apiVersion")
    if not version or not applied.get("kind"):
        raise malformed("invalid object type: expected apiVersion and kind")
    if live is not None and version != live.get("apiVersion"):
        raise malformed(
            "Incorrect version specified in apply patch. "
            f"Specified patch version: {version}, expected: {live.get('apiVersion')}"
        )
    if isinstance(schema, str):
        causes = openapi.check(stripped, schema, strict=False)
    else:
        causes = openapi.check(metadata, "meta/v1/ObjectMeta", "metadata", strict=False)
        for path in undeclared(applied, schema or {}):
            message = f".{path}: field not declared in schema"
            raise unexpected(f"failed to create typed patch object: {message}")
    undecodable = ""
    for cause in causes:
        if cause.message.startswith(openapi.NO_BASE64):
            undecodable = f".{cause.field}: {cause.message}"
            continue
        message = "field not declared in schema" if cause.reason == UNKNOWN else cause.message
        raise unexpected(f"failed to create typed patch object: .{cause.field}: {message}")
    for problem in indistinct(applied, shape_of(schema)):
        raise unexpected(f"failed to create typed patch object: {problem}")
    return undecodable


def _managed_before(
    live: dict[str, Any] | None, schema: Schema, now: str, subresource: str
) -> Managed:
    managed = managed_in(live or {})
    if live is None or managed:
        return managed
    owner = owner_of(live, UPDATE, BEFORE_FIRST_APPLY, subresource)
    return updated(None, live, {}, owner, schema, now)


def _pruned(new: Any, last: Fields, managed: Managed, shape: Shape) -> Any:
    """Remove the fields that the manager previously owned and that no manager owns now."""
    owned = frozenset[Path]().union(*(each.fields for each in managed.values()))
    if last <= owned:
        return new
    last, owned, present = (
        with_named(each, shape) for each in (last, owned, fields_of(new, shape))
    )
    remaining = without(new, tree_of(last), shape)
    remaining = without(
        new, tree_of(present - with_named(fields_of(remaining, shape), shape) - owned), shape
    )
    removed = (present - with_named(fields_of(remaining, shape), shape)) & last
    return without(new, tree_of(removed), shape)


def _conflicts(managed: Managed, written: Fields, applier: Owner) -> tuple[tuple[Owner, Path], ...]:
    return tuple(
        (owner, path)
        for owner in sorted(managed, key=lambda each: (each.manager, each))
        if owner != applier
        for path in in_order(managed[owner].fields & written)
    )


def _bare(obj: dict[str, Any]) -> dict[str, Any]:
    """Return the object without ``managedFields``."""
    return with_managed(obj, {})
