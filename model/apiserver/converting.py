"""Conversion webhooks: who turns custom objects of one version into another.

Models ``pkg/apiserver/conversion`` of apiextensions-apiserver. Rules of this file: an object is
kept in the storage version of its definition; in another one it can neither be read nor written
without the webhook. One that answers changes nothing but the ``apiVersion``. How it behaves says
the definition's annotation ``webhook.wavetank/conversion``, as for other webhooks. A watch in
another version has a cache of its own behind it, which converts: without the webhook it does not
begin, and with the first event that cannot be converted it ends.
"""

from __future__ import annotations

from wavetank.model.api.carried import text_of, within
from wavetank.model.api.custom import CustomResource, CustomResourceDefinition
from wavetank.model.api.kinds import store_key
from wavetank.model.apiserver.admission.behaviour import Unanswered, behaviour_in
from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.admission.hooks import address_of, why_unanswered
from wavetank.model.apiserver.admission.lifecycle import definition_of
from wavetank.model.apiserver.asks import Part, read
from wavetank.model.apiserver.custom import stored_version
from wavetank.model.apiserver.listing import Listed, listed
from wavetank.model.apiserver.options import ListOptions
from wavetank.model.apiserver.rendering import HttpResponse, failure
from wavetank.model.apiserver.routes import Route
from wavetank.model.frozen_map import FrozenMap

_SECONDS = 30
"""So long the API server waits for an answer."""


def unconverted(route: Route, method: str, admission: Admission) -> Part:
    """The refusal of a request for objects that nobody converts; None where none is needed."""
    row = route.row
    found = (yield from definition_of(row)) if row.cls is CustomResource else None
    if found is None:
        return None
    why = why_unconverted(found, row.version, admission)
    if why is None or not (yield from _is_any(route, method)):
        return None
    stored = f"{row.group}/{stored_version(found)}, Kind={row.kind}"
    return failure(500, f"conversion webhook for {stored} failed: {why}")


def why_unconverted(
    definition: CustomResourceDefinition, version: str, admission: Admission
) -> str | None:
    """Why objects cannot be had in this version, None when they can."""
    conversion = within(definition.spec.rest, "conversion")
    if version == stored_version(definition) or text_of(conversion, "strategy") != "Webhook":
        return None
    said = behaviour_in(definition.metadata.annotations, "conversion")
    webhook = said or admission.webhooks.get(definition.metadata.name, admission.others)
    answer = webhook.answer(FrozenMap())
    if isinstance(answer, Unanswered):
        if answer.after is None or answer.after >= _SECONDS:
            address = address_of(within(conversion, "webhook"))
            return f'Post "{address}?timeout={_SECONDS}s": {why_unanswered(answer)}'
        answer = answer.late
    return None if answer.allowed else answer.message


def _is_any(route: Route, method: str) -> Part:
    """Whether there is anything to convert: what is sent, or what is there."""
    if method == "POST":
        return True
    if route.name:
        return (yield from read(store_key(route.row.name, route.key))) is not None
    found: Listed | HttpResponse = yield from listed(route, ListOptions())
    return isinstance(found, Listed) and bool(found.found)
