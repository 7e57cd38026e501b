"""HTTP handler for server-side apply: a PATCH that updates the object or creates it.

Models ``applyPatcher`` (apiserver/pkg/endpoints/handlers/patch.go). Field ownership and merging are
in ``apply``. The body must be JSON, which is a subset of YAML.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.times import format_time
from wavetank.model.apiserver.apply import Conflicts, apply
from wavetank.model.apiserver.body_decoding import parse
from wavetank.model.apiserver.custom_resources import applied_nulls, merged_by
from wavetank.model.apiserver.effects import Part
from wavetank.model.apiserver.errors import conflict, invalid
from wavetank.model.apiserver.http_update import Wanted
from wavetank.model.apiserver.options import flag_in
from wavetank.model.apiserver.rendering import refusal
from wavetank.model.apiserver.requests import Create, Response
from wavetank.model.apiserver.verbs import (
    Call,
    answered,
    as_addressed,
    created,
    data_found,
    no_namespace,
    rewrite_object,
    said_version,
    to_store,
)
from wavetank.model.etcd.requests import KeyValue


def apply_object(call: Call) -> Part:
    """Handle a PATCH of an object or its status with an applied configuration."""
    route, applied = call.route, parse(call.body)

    def make(found: KeyValue) -> Wanted | Response:
        wanted = _applied(call, data_found(found, call), applied)
        if isinstance(wanted, Response):
            return wanted
        return Wanted(to_store(_read(call, wanted)), said_version(wanted))

    response, warnings = yield from rewrite_object(call, make)
    if response.code != 404 or route.subresource:
        return answered(call, response, warnings)
    return (yield from _apply_to_nothing(call, applied))


def _apply_to_nothing(call: Call, applied: Any) -> Part:
    """Create the object from the applied configuration, because it does not exist."""
    missing = yield from no_namespace(call.route.namespace)
    if missing is not None:
        return missing
    wanted = _applied(call, None, applied)
    if isinstance(wanted, Response):
        return refusal(call.route, wanted)
    new = Create(_read(call, wanted))
    if new.obj.metadata.uid:
        why = f"it is not there, with uid {new.obj.metadata.uid} or any other"
        return refusal(call.route, conflict(new.obj.kind, call.route.key, why))
    return (yield from created(call, new))


def _applied(call: Call, live: dict[str, Any] | None, applied: Any) -> dict[str, Any] | Response:
    """Return the object after the apply, or the response for a conflict or invalid nulls."""
    row = call.route.row
    force = flag_in(call.query, "force")
    schema = merged_by(row, call.route.api_version)
    now, subresource = format_time(call.now), call.route.subresource
    result = apply(
        live, applied, call.manager, force, schema, now, subresource, resets=not call.terms.whole
    )
    if isinstance(result, Conflicts):
        return Response(result.code, result.reason, result.message, causes=result.causes)
    nulls = () if row.schema is None else applied_nulls(result, row.schema, subresource)
    return invalid(row.name, call.route.key, nulls) if nulls else result


def _read(call: Call, data: dict[str, Any]) -> Any:
    obj, _ = call.read(data)
    return as_addressed(obj, call.route)
