"""Conversion webhooks for custom resources.

Models ``pkg/apiserver/conversion`` of apiextensions-apiserver. Objects are stored in the CRD's
storage version; reading or writing another version requires the webhook. A working webhook changes
only ``apiVersion``. The CRD annotation ``webhook.wavetank/conversion`` sets its behaviour, as for
other webhooks. A watch on another version is served by a separate, converting cache: it cannot
start without the webhook, and it ends at the first event that cannot be converted.
Real webhooks are in ``real_conversion``.
"""

from __future__ import annotations

from wavetank.model.api.custom_resources import CustomResource, CustomResourceDefinition
from wavetank.model.api.kinds import store_key
from wavetank.model.api.untyped_fields import text_of, within
from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.admission.lifecycle import definition_of
from wavetank.model.apiserver.admission.recorded_replies import Recorded
from wavetank.model.apiserver.admission.simulated_webhooks import Unanswered, behaviour_in
from wavetank.model.apiserver.admission.webhook_requests import address_of, why_unanswered
from wavetank.model.apiserver.custom_resources import stored_version
from wavetank.model.apiserver.effects import Part, read
from wavetank.model.apiserver.listing import Listed, listed
from wavetank.model.apiserver.options import ListOptions
from wavetank.model.apiserver.rendering import HttpResponse, failure
from wavetank.model.apiserver.routes import Route
from wavetank.model.frozen_map import FrozenMap

_SECONDS = 30
"""The API server's timeout for a conversion webhook call, in seconds."""


def unconverted(route: Route, method: str, admission: Admission) -> Part:
    """Return an error response if the request needs a conversion that fails, otherwise None."""
    row = route.row
    definition = (yield from definition_of(row)) if row.cls is CustomResource else None
    if definition is None:
        return None
    why = why_unconverted(definition, row.version, admission)
    if why is None or not (yield from _is_any(route, method)):
        return None
    stored = f"{row.group}/{stored_version(definition)}, Kind={row.kind}"
    return failure(500, f"conversion webhook for {stored} failed: {why}")


def with_conversion(handler: Part, route: Route, admission: Admission) -> Part:
    """Run a handler, with a real conversion webhook between it and the store if there is one."""
    recorded = admission.others
    if isinstance(recorded, Recorded) and route.row.cls is CustomResource:
        # Imported on demand: only external clients have real webhooks.
        from wavetank.model.apiserver.real_conversion import has_real_webhook, through_webhook

        definition = yield from definition_of(route.row)
        if definition is not None and has_real_webhook(definition):
            handler = through_webhook(handler, definition, route.row, recorded)
    return (yield from handler)


def why_unconverted(
    definition: CustomResourceDefinition, version: str, admission: Admission
) -> str | None:
    """Return the reason why objects cannot be converted to this version, or None if they can."""
    conversion = within(definition.spec.rest, "conversion")
    if version == stored_version(definition) or text_of(conversion, "strategy") != "Webhook":
        return None
    annotated = behaviour_in(definition.metadata.annotations, "conversion")
    webhook = annotated or admission.webhooks.get(definition.metadata.name, admission.others)
    result = webhook.answer(FrozenMap())
    if isinstance(result, Unanswered):
        if result.after is None or result.after >= _SECONDS:
            address = address_of(within(conversion, "webhook"))
            return f'Post "{address}?timeout={_SECONDS}s": {why_unanswered(result)}'
        result = result.late
    return None if result.allowed else result.message


def _is_any(route: Route, method: str) -> Part:
    """Return whether the request involves an object to convert, either sent or stored."""
    if method == "POST":
        return True
    if route.name:
        return (yield from read(store_key(route.row.name, route.key))) is not None
    found: Listed | HttpResponse = yield from listed(route, ListOptions())
    return isinstance(found, Listed) and bool(found.found)
