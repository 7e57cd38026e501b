"""PATCH requests: dispatch by patch type, and JSON merge patch.

Models ``patchResource`` (apiserver/pkg/endpoints/handlers/patch.go), except for server-side apply,
which is in ``apply.py``. Objects are JSON data as a client sees them. Inputs are never modified,
and a result shares no data with them. The result may no longer be a valid object of the kind; the
caller that decodes it reports that with ``invalid_patch_result_error``.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.apiserver.json_patch import apply_json_patch, check_depth
from wavetank.model.apiserver.patch_errors import (
    Unpatchable,
    malformed_patch_error,
    unsupported_media_type,
)
from wavetank.model.apiserver.strategic_merge_patch import strategic_merge_patch
from wavetank.model.json_data import deep_copy_json, map_children

JSON_PATCH = "application/json-patch+json"
MERGE_PATCH = "application/merge-patch+json"
STRATEGIC_MERGE_PATCH = "application/strategic-merge-patch+json"
APPLY_PATCH = "application/apply-patch+yaml"


def apply_patch_by_type(
    data: dict[str, Any], patch: Any, content_type: str, struct: str | None
) -> dict[str, Any]:
    """Apply a patch of the given content type to the object. Raises :class:`Unpatchable`.

    ``struct`` is the kind's name in the schema tables, or None for a custom resource, which does
    not support strategic merge patches.
    """
    check_depth(patch)
    media_type = content_type.partition(";")[0].strip()
    if media_type == JSON_PATCH:
        return apply_json_patch(data, patch)
    if media_type == MERGE_PATCH:
        return apply_merge_patch(data, patch)
    if media_type == STRATEGIC_MERGE_PATCH and struct is not None:
        return strategic_merge_patch(data, patch, struct)
    raise unsupported_media_type(accepted_patch_types(is_custom=struct is None))


def accepted_patch_types(*, is_custom: bool) -> tuple[str, ...]:
    """Return the patch content types that a kind accepts."""
    return (JSON_PATCH, MERGE_PATCH, *(() if is_custom else (STRATEGIC_MERGE_PATCH,)), APPLY_PATCH)


def invalid_patch_result_error(why: str) -> Unpatchable:
    """Return the error for a patch whose result cannot be decoded as an object of the kind."""
    cause = Cause("patch", INVALID, why)
    return Unpatchable(
        422, "Invalid", why, f' "" is invalid: patch: Invalid value: {why}', (cause,)
    )


def apply_merge_patch(data: dict[str, Any], patch: Any) -> dict[str, Any]:
    """Apply a JSON merge patch: null deletes a field, and lists are replaced.

    Follows RFC 7386 as implemented by evanphx/json-patch version 4, which also drops null fields
    inside new lists.
    """
    if not isinstance(patch, dict):
        raise malformed_patch_error("Invalid JSON Patch")
    merged: dict[str, Any] = deep_copy_json(data)
    _merge_in_place(merged, patch)
    return merged


def _merge_in_place(into: dict[str, Any], patch: dict[str, Any]) -> None:
    for key, value in patch.items():
        existing = into.get(key)
        if value is None:
            into.pop(key, None)
        elif not isinstance(existing, dict):
            into[key] = without_nulls(value)
        elif isinstance(value, dict):
            _merge_in_place(existing, value)
        else:
            into[key] = deep_copy_json(value)


def without_nulls(value: Any) -> Any:
    """Return a deep copy without null fields."""
    if isinstance(value, dict):
        return {key: without_nulls(item) for key, item in value.items() if item is not None}
    return map_children(value, without_nulls)
