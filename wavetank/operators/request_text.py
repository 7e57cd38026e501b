"""Describes an operator's write requests for the report of a run."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.model.api.json_text import json_object, json_text
from wavetank.model.api.objects import encode_object
from wavetank.model.api.rows import Kind
from wavetank.serve.handler import IncomingRequest

VERBS: Mapping[str, str] = {
    "POST": "creates",
    "PUT": "updates",
    "PATCH": "patches",
    "DELETE": "deletes",
}

MAX_CHANGES = 4
"""Maximum number of changed fields that are listed for one write."""
MAX_VALUE_LENGTH = 60

KOPF_STATE = "kopf's handler state"
"""The description of a write that changes nothing else."""

_SERVER_FIELDS = ("metadata.resourceVersion", "metadata.generation", "metadata.managedFields")


def describe_write(request: IncomingRequest, code: int, rows: Mapping[str, Kind]) -> str | None:
    """Describe a write and its error code, if any: ``creates Pod default/web``. None for a read.

    ``rows`` maps plural resource names to kinds.
    """
    verb = VERBS.get(request.method)
    parts = request.target.partition("?")[0].strip("/").split("/")
    parts = parts[2:] if parts[0] == "api" else parts[3:]
    namespace = ""
    if parts[:1] == ["namespaces"] and len(parts) > 2 and parts[2] in rows:
        namespace, parts = f"{parts[1]}/", parts[2:]
    if verb is None or not parts or parts[0] not in rows:
        return None
    row = rows[parts[0]]
    name = parts[1] if len(parts) > 1 else _name_from_body(request)
    subresource = f"the {parts[2]} of " if len(parts) > 2 else ""
    failure = "" if code < 400 else f" and gets HTTP {code}"
    return f"{verb} {subresource}{row.kind} {namespace}{name}".rstrip() + failure


def _name_from_body(request: IncomingRequest) -> str:
    data = json_object(request.body.decode("utf-8", "replace")) or {}
    meta = data.get("metadata")
    if not isinstance(meta, Mapping):
        return ""
    stem = meta.get("generateName")
    return str(meta.get("name") or (f"{stem}*" if stem else ""))


def changed_fields(before: Any, after: Any) -> list[tuple[str, Any, Any]]:
    """Return the path, the old value and the new value of each field that an update changed."""
    changes = _changes(encode_object(before), encode_object(after), "")
    return [each for each in changes if not each[0].startswith(_SERVER_FIELDS)]


def _changes(old: Any, new: Any, path: str) -> Iterator[tuple[str, Any, Any]]:
    if old == new:
        return
    if isinstance(old, dict | None) and isinstance(new, dict | None):
        old, new = old or {}, new or {}
        for key in {**old, **new}:
            yield from _changes(old.get(key), new.get(key), f"{path}.{key}" if path else key)
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for index, pair in enumerate(zip(old, new, strict=True)):
            yield from _changes(pair[0], pair[1], f"{path}[{index}]")
    else:
        yield path, old, new


def is_kopf_state(path: str) -> bool:
    """Return whether kopf keeps the progress of its handlers in this field."""
    is_annotation = path.startswith("metadata.annotations.")
    return path.startswith(("status.kopf.", "status.diffBase")) or (
        is_annotation and "kopf" in path
    )


def describe_changes(kind: str, changes: list[tuple[str, Any, Any]]) -> str:
    """Describe changed fields: ``status.phase = "Running"``. A Secret's values are left out."""
    clauses = []
    for path, _, new in changes:
        if is_kopf_state(path):
            continue
        if new is None:
            clauses.append(f"{path} removed")
        elif kind == "Secret" and not path.startswith("metadata.labels"):
            clauses.append(f"{path} changed")
        else:
            text = json_text(new)
            cut = f"{text[:MAX_VALUE_LENGTH]}..." if len(text) > MAX_VALUE_LENGTH else text
            clauses.append(f"{path} = {cut}")
    if len(clauses) > MAX_CHANGES:
        clauses[MAX_CHANGES:] = [f"and {len(clauses) - MAX_CHANGES} more"]
    return ", ".join(clauses) or (KOPF_STATE if changes else "no change")
