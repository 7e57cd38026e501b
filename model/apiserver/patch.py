"""Patches: what a PATCH request makes of an object.

Models ``patchResource`` (apiserver/pkg/endpoints/handlers/patch.go), all but server-side apply,
which is in ``apply.py``. Rules of this file: objects are JSON data, as a client sees them; nobody's
data is changed, and a result shares nothing with what went in. What comes out may be no object of
the kind any more: whoever decodes it answers ``patched_to_nonsense``.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.apiserver.json_patch import check_depth, copied, json_patch
from wavetank.model.apiserver.strategic_merge_patch import strategic_merge_patch
from wavetank.model.apiserver.unpatchable import Unpatchable, malformed, unsupported_media_type

JSON_PATCH = "application/json-patch+json"
MERGE_PATCH = "application/merge-patch+json"
STRATEGIC_MERGE_PATCH = "application/strategic-merge-patch+json"
APPLY_PATCH = "application/apply-patch+yaml"


def patched(
    data: dict[str, Any], patch: Any, content_type: str, struct: str | None
) -> dict[str, Any]:
    """The object with a patch of that content type applied. Raises :class:`Unpatchable`.

    ``struct``: the kind's name in the schema's tables, None for a custom resource, which takes no
    strategic merge patches.
    """
    check_depth(patch)
    media_type = content_type.partition(";")[0].strip()
    if media_type == JSON_PATCH:
        return json_patch(data, patch)
    if media_type == MERGE_PATCH:
        return merge_patch(data, patch)
    if media_type == STRATEGIC_MERGE_PATCH and struct is not None:
        return strategic_merge_patch(data, patch, struct)
    raise unsupported_media_type(patch_types(is_custom=struct is None))


def patch_types(*, is_custom: bool) -> tuple[str, ...]:
    """The content types of the patches that a kind takes."""
    return (JSON_PATCH, MERGE_PATCH, *(() if is_custom else (STRATEGIC_MERGE_PATCH,)), APPLY_PATCH)


def patched_to_nonsense(why: str) -> Unpatchable:
    """It applies, and what comes out is no object of the kind."""
    cause = Cause("patch", INVALID, why)
    return Unpatchable(
        422, "Invalid", why, f' "" is invalid: patch: Invalid value: {why}', (cause,)
    )


def merge_patch(data: dict[str, Any], patch: Any) -> dict[str, Any]:
    """The object with the patch merged into it: null deletes, lists are replaced.

    RFC 7386 as evanphx/json-patch, version 4, does it: also within new lists no field is null.
    """
    if not isinstance(patch, dict):
        raise malformed("Invalid JSON Patch")
    merged: dict[str, Any] = copied(data)
    _merge(merged, patch)
    return merged


def _merge(into: dict[str, Any], patch: dict[str, Any]) -> None:
    for key, value in patch.items():
        has = into.get(key)
        if value is None:
            into.pop(key, None)
        elif not isinstance(has, dict):
            into[key] = without_nulls(value)
        elif isinstance(value, dict):
            _merge(has, value)
        else:
            into[key] = copied(value)


def without_nulls(value: Any) -> Any:
    """A copy without fields that are null."""
    if isinstance(value, dict):
        return {key: without_nulls(item) for key, item in value.items() if item is not None}
    if isinstance(value, list):
        return [without_nulls(item) for item in value]
    return value
