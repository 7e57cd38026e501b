"""Server-side apply: merges an applied configuration and tracks field ownership.

Models the "Server-Side Apply" page of the Kubernetes documentation, merge.Updater of
structured-merge-diff and apimachinery/pkg/util/managedfields. The configuration is merged into the
live object field by field, according to the kind's schema. A field that the manager owned and now
omits is removed, unless another manager owns it. Changing a value that another manager owns is a
conflict, unless ``force`` is set.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import groupby
from typing import Any

from wavetank.model.api.causes import UNKNOWN_FIELD, Cause
from wavetank.model.api.codec import same_json
from wavetank.model.api.schema import openapi
from wavetank.model.api.schema.merge_schema import KindSchema, MergeType, merge_type_of
from wavetank.model.api.structural.prune_and_default import undeclared_field_paths
from wavetank.model.apiserver.field_paths import (
    NO_FIELDS,
    FieldPath,
    FieldSet,
    encode_fields_v1,
    format_field_path,
    sorted_field_paths,
)
from wavetank.model.apiserver.json_patch import check_depth
from wavetank.model.apiserver.last_applied import (
    KUBECTL_MANAGER,
    unchanged_last_applied_fields,
    with_last_applied,
)
from wavetank.model.apiserver.managed_fields import (
    APPLY,
    UNOWNED_FIELDS,
    UPDATE,
    ManagedFields,
    ManagerId,
    VersionedFieldSet,
    build_manager_id,
    decode_managed_fields,
    diff_for_subresource,
    remove_ownership,
    update_managed_fields,
    with_managed_fields,
    without_reset_fields,
)
from wavetank.model.apiserver.patch import without_nulls
from wavetank.model.apiserver.patch_errors import internal_patch_error, malformed_patch_error
from wavetank.model.apiserver.structured_merge import (
    list_key_errors,
    merge_applied,
    remove_fields,
    to_field_set,
    with_enclosing_fields,
)
from wavetank.model.values import frozen

BEFORE_FIRST_APPLY = "before-first-apply"
"""The manager assigned to the existing fields when an object without managers is first applied."""


@frozen
class ApplyConflicts:
    """A rejected apply: it would change fields that other managers own.

    ``fields`` holds the conflicting (owner, path) pairs, in order.
    """

    fields: tuple[tuple[ManagerId, FieldPath], ...]

    code = 409
    reason = "Conflict"

    @property
    def causes(self) -> tuple[Cause, ...]:
        """Return one cause per conflicting field."""
        return tuple(
            Cause(
                format_field_path(path),
                "FieldManagerConflict",
                f"conflict with {_describe_manager(owner)}",
            )
            for owner, path in self.fields
        )

    @property
    def message(self) -> str:
        """Return the error message, in the API server's wording."""
        if len(self.fields) == 1:
            ((owner, path),) = self.fields
            return (
                f"Apply failed with 1 conflict: conflict with "
                f"{_describe_manager(owner)}: {format_field_path(path)}"
            )
        lines = []
        for owner, fields in groupby(self.fields, key=lambda each: each[0]):
            lines.append(f"conflicts with {_describe_manager(owner)}:")
            lines.extend(f"- {format_field_path(path)}" for _, path in fields)
        return f"Apply failed with {len(self.fields)} conflicts: " + "\n".join(lines)


def _describe_manager(owner: ManagerId) -> str:
    name = f'"{owner.manager}"'
    if owner.subresource:
        name += f' with subresource "{owner.subresource}"'
    return f"{name} using {owner.api_version}" if owner.operation == UPDATE else name


def apply(
    live: dict[str, Any] | None,
    applied: dict[str, Any],
    manager: str,
    force: bool,
    schema: KindSchema,
    now: str,
    subresource: str = "",
    *,
    resets: bool = True,
) -> dict[str, Any] | ApplyConflicts:
    """Apply a manager's configuration; return the object with ``managedFields``, or the conflicts.

    - ``live``: the stored object, or None if it does not exist.
    - ``force``: take ownership of conflicting fields.
    - ``resets``: false for a kind whose status is written together with the rest of the object.

    The result has yet to be decoded: it may contain nulls, and new parts have no defaults. Raises
    ``Unpatchable`` if the configuration is malformed.
    """
    part = subresource if resets else None
    undecodable = _check_applied_config(live, applied, schema)
    result = _apply_configuration(live, applied, manager, force, schema, now, part)
    if isinstance(result, ApplyConflicts):
        return result
    if undecodable:
        raise internal_patch_error(f"failed to convert new object: {undecodable}")
    return with_last_applied(result, applied) if manager == KUBECTL_MANAGER else result


def _apply_configuration(
    live: dict[str, Any] | None,
    applied: dict[str, Any],
    manager: str,
    force: bool,
    schema: KindSchema,
    now: str,
    subresource: str | None,
) -> dict[str, Any] | ApplyConflicts:
    merge_type = merge_type_of(schema)
    managed = _managed_fields_before_apply(live, schema, now, subresource or "")
    owner = build_manager_id(applied, APPLY, manager, subresource or "")
    old_entry = managed.get(owner)
    last_fields = NO_FIELDS if old_entry is None else old_entry.fields
    applied_fields = without_reset_fields(to_field_set(applied, merge_type), subresource, schema)
    version = str(applied.get("apiVersion", ""))
    managed[owner] = VersionedFieldSet(applied_fields, version, now)
    new = (
        applied
        if live is None
        else merge_applied(_without_managed_fields(live), applied, merge_type)
    )
    new = _prune_unowned_fields(new, last_fields, managed, merge_type)
    comparison = diff_for_subresource(live, new, schema, subresource)
    client_applied = (
        unchanged_last_applied_fields(live or {}, schema)
        if manager == KUBECTL_MANAGER
        else NO_FIELDS
    )
    conflicts = _find_conflicts(managed, comparison.written - client_applied, owner)
    if conflicts and not force:
        return ApplyConflicts(conflicts)
    managed = remove_ownership(managed, comparison.written | comparison.removed)
    # An apply that changes nothing keeps the entry's timestamp.
    if live is not None and same_json(_without_managed_fields(live), new):
        now = "" if old_entry is None else old_entry.time
    managed[owner] = VersionedFieldSet(applied_fields - UNOWNED_FIELDS, version, now)
    if not managed[owner].fields:
        del managed[owner]
    return with_managed_fields(new, managed)


def _check_applied_config(
    live: dict[str, Any] | None, applied: dict[str, Any], schema: KindSchema
) -> str:
    """Raise for a malformed configuration. Return any error that only affects decoding, or ""."""
    if not isinstance(applied, dict):
        raise malformed_patch_error("expected an object")
    check_depth(applied)
    stripped = without_nulls(applied)
    metadata = stripped.get("metadata", {})
    if isinstance(metadata, dict) and "managedFields" in metadata:
        raise malformed_patch_error("metadata.managedFields must be nil")
    version = applied.get("apiVersion")
    if not version or not applied.get("kind"):
        raise malformed_patch_error("invalid object type: expected apiVersion and kind")
    if live is not None and version != live.get("apiVersion"):
        raise malformed_patch_error(
            "Incorrect version specified in apply patch. "
            f"Specified patch version: {version}, expected: {live.get('apiVersion')}"
        )
    if isinstance(schema, str):
        with_nulls = openapi.validate_against_openapi(applied, schema, strict=False)
        causes: Iterable[Cause] = (
            *openapi.validate_against_openapi(stripped, schema, strict=False),
            *(each for each in with_nulls if each.reason == UNKNOWN_FIELD),
        )
    else:
        causes = openapi.validate_against_openapi(
            metadata, "meta/v1/ObjectMeta", "metadata", strict=False
        )
        for path in undeclared_field_paths(applied, schema or {}):
            message = f".{path}: field not declared in schema"
            raise internal_patch_error(f"failed to create typed patch object: {message}")
    undecodable = ""
    for cause in causes:
        if cause.message.startswith(openapi.INVALID_BASE64_MESSAGE):
            undecodable = f".{cause.field}: {cause.message}"
            continue
        message = "field not declared in schema" if cause.reason == UNKNOWN_FIELD else cause.message
        raise internal_patch_error(
            f"failed to create typed patch object: .{cause.field}: {message}"
        )
    for problem in list_key_errors(applied, merge_type_of(schema)):
        raise internal_patch_error(f"failed to create typed patch object: {problem}")
    return undecodable


def _managed_fields_before_apply(
    live: dict[str, Any] | None, schema: KindSchema, now: str, subresource: str
) -> ManagedFields:
    managed = decode_managed_fields(live or {})
    if live is None or managed:
        return managed
    owner = build_manager_id(live, UPDATE, BEFORE_FIRST_APPLY, subresource)
    return update_managed_fields(None, live, {}, owner, schema, now)


def _prune_unowned_fields(
    new: Any, last_applied: FieldSet, managed: ManagedFields, shape: MergeType
) -> Any:
    """Remove the fields that the manager previously owned and that no manager owns now."""
    owned = frozenset[FieldPath]().union(*(each.fields for each in managed.values()))
    if last_applied <= owned:
        return new
    last_applied, owned, present = (
        with_enclosing_fields(each, shape)
        for each in (last_applied, owned, to_field_set(new, shape))
    )
    # As in merge.Updater's prune: remove all previously applied fields, add back those that still
    # have an owner, then add back those that the manager never applied.
    remaining = remove_fields(new, encode_fields_v1(last_applied), shape)
    remaining = remove_fields(
        new,
        encode_fields_v1(
            present - with_enclosing_fields(to_field_set(remaining, shape), shape) - owned
        ),
        shape,
    )
    removed = (
        present - with_enclosing_fields(to_field_set(remaining, shape), shape)
    ) & last_applied
    return remove_fields(new, encode_fields_v1(removed), shape)


def _find_conflicts(
    managed: ManagedFields, written: FieldSet, applier: ManagerId
) -> tuple[tuple[ManagerId, FieldPath], ...]:
    return tuple(
        (owner, path)
        for owner in sorted(managed, key=lambda each: (each.manager, each))
        if owner != applier
        for path in sorted_field_paths(managed[owner].fields & written)
    )


def _without_managed_fields(obj: dict[str, Any]) -> dict[str, Any]:
    """Return the object without ``managedFields``."""
    return with_managed_fields(obj, {})
