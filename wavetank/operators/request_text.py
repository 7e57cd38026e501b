"""Describes an operator's write requests for the report of a run."""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.api.json_text import json_object
from wavetank.model.api.rows import Kind
from wavetank.serve.handler import IncomingRequest

VERBS: Mapping[str, str] = {
    "POST": "creates",
    "PUT": "updates",
    "PATCH": "patches",
    "DELETE": "deletes",
}


def describe_write(request: IncomingRequest, code: int, rows: Mapping[str, Kind]) -> str | None:
    """Describe a write and its error code, if any: ``creates Deployment home``. None for a read.

    ``rows`` maps plural resource names to kinds.
    """
    verb = VERBS.get(request.method)
    parts = request.target.partition("?")[0].strip("/").split("/")
    parts = parts[2:] if parts[0] == "api" else parts[3:]
    parts = parts[2:] if parts[:1] == ["namespaces"] and len(parts) > 2 else parts
    if verb is None or not parts or parts[0] not in rows:
        return None
    row = rows[parts[0]]
    name = parts[1] if len(parts) > 1 else _name_from_body(request)
    subresource = f"the {parts[2]} of " if len(parts) > 2 else ""
    failure = "" if code < 400 else f" and gets HTTP {code}"
    return f"{verb} {subresource}{row.kind} {name}".rstrip() + failure


def _name_from_body(request: IncomingRequest) -> str:
    data = json_object(request.body.decode("utf-8", "replace")) or {}
    meta = data.get("metadata") or {}
    stem = meta.get("generateName")
    return str(meta.get("name") or (f"{stem}*" if stem else ""))
