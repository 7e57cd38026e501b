"""Conversion of custom resources by a real webhook, from its recorded responses.

Models the storage codec and ``webhook_converter.go`` of apiextensions-apiserver. The handler works
in the version of the request: what it reads is converted to that version, and what it writes is
converted to the storage version. The response to a write is not converted back from storage, so a
lossy conversion shows only in the next read.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from wavetank.model.api.codec import Undecodable
from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.json_text import parse_json_object
from wavetank.model.api.kind import Kind
from wavetank.model.api.kinds import kinds_from_crd, store_key_of
from wavetank.model.api.object_codec import decode_object, encode_object
from wavetank.model.api.structural.schema import build_structural_schema
from wavetank.model.api.untyped_fields import nested_object, string_field
from wavetank.model.apiserver.admission.recorded_replies import (
    CONVERT,
    PendingWebhookCall,
    RecordedReplies,
    stop_for_webhook_call,
)
from wavetank.model.apiserver.admission.simulated_webhooks import webhook_from_annotations
from wavetank.model.apiserver.body_decoding import Unreadable
from wavetank.model.apiserver.custom_resources import prune_and_default_resource, storage_version_of
from wavetank.model.apiserver.effects import Subroutine
from wavetank.model.apiserver.watch_cache import CachedObject, WatchCache
from wavetank.model.etcd.requests import Put, RangeReply, Txn, TxnReply
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap


def has_real_conversion_webhook(definition: CustomResourceDefinition) -> bool:
    """Return whether the CRD converts by a webhook whose behaviour no annotation simulates."""
    strategy = string_field(nested_object(definition.spec.rest, "conversion"), "strategy")
    return strategy == "Webhook" and not webhook_from_annotations(
        definition.metadata.annotations, "conversion"
    )


def kind_for_crd_version(definition: CustomResourceDefinition, version: str) -> Kind:
    """Return the :class:`Kind` of one version of a CRD, which need not be served."""
    rows = {row.version: row for _, row in kinds_from_crd(definition)}
    if version in rows:
        return rows[version]
    unserved = next(each for each in definition.spec.versions if each.name == version)
    return evolve(
        next(iter(rows.values())),
        version=version,
        schema=build_structural_schema(definition, unserved),
    )


def build_conversion_call(
    definition: CustomResourceDefinition,
    row: Kind,
    objects: Sequence[Any],
    calls: Sequence[tuple[str, int]],
) -> PendingWebhookCall:
    """Return the call that converts these JSON objects to the version of ``row``."""
    request = freeze({"desiredAPIVersion": row.api_version, "objects": list(objects)})
    webhook = nested_object(definition.spec.rest, "conversion", "webhook")
    return PendingWebhookCall(CONVERT, webhook, request, tuple(calls))


def with_original_metadata(original: dict[str, Any], data: dict[str, Any]) -> dict[str, Any]:
    """Return a converted object whose metadata is unchanged, except labels and annotations."""
    changeable = ("labels", "annotations")
    metadata = {k: v for k, v in original["metadata"].items() if k not in changeable}
    metadata |= {k: v for k, v in data.get("metadata", {}).items() if k in changeable and v}
    return {**data, "metadata": metadata}


def convert_objects(
    definition: CustomResourceDefinition,
    row: Kind,
    wanted: Sequence[tuple[str, int, Any]],
    recorded: RecordedReplies,
) -> Subroutine:
    """Convert objects to the version of ``row``. Each comes with a label and its revision.

    Raises :class:`Unreadable` with code 500 if the webhook fails.
    """
    if not has_real_conversion_webhook(definition):
        return [evolve(obj, api_version=row.api_version) for _, _, obj in wanted]
    calls = [(f"{CONVERT} {label} to {row.version}", revision) for label, revision, _ in wanted]
    originals = [encode_object(obj) for _, _, obj in wanted]
    if missing := recorded.missing(calls):
        objects, open_calls = [originals[n] for n in missing], [calls[n] for n in missing]
        yield from stop_for_webhook_call(
            build_conversion_call(definition, row, objects, open_calls)
        )
    results = []
    for original, reply in zip(originals, recorded.replies_to(calls), strict=True):
        failed = f"conversion webhook for {original['apiVersion']}, Kind={row.kind} failed"
        if reply.failure:
            raise Unreadable(f"{failed}: {reply.failure}", 500)
        data = with_original_metadata(original, parse_json_object(reply.body) or {})
        try:
            results.append(prune_and_default_resource(decode_object(data, row=row), row))
        except Undecodable as error:
            raise Unreadable(f"{failed}: {error}", 500) from None
    return results


def run_with_conversion_webhook(
    handler: Subroutine, definition: CustomResourceDefinition, row: Kind, recorded: RecordedReplies
) -> Subroutine:
    """Run a handler for the version of ``row``, converting what it reads and writes."""
    result: Any = None
    while True:
        try:
            ask = handler.send(result)
        except StopIteration as end:
            return end.value
        if isinstance(ask, Txn):
            ask = yield from _convert_txn_for_storage(ask, definition, row, recorded)
        result = yield from _convert_read_result((yield ask), definition, row, recorded)


def _needs_conversion(obj: Any, row: Kind) -> bool:
    return getattr(obj, "kind", "") == row.name and obj.api_version != row.api_version


def _convert_txn_for_storage(
    txn: Txn, definition: CustomResourceDefinition, row: Kind, recorded: RecordedReplies
) -> Subroutine:
    storage, operations = kind_for_crd_version(definition, storage_version_of(definition)), []
    for each in txn.success:
        if isinstance(each, Put) and _needs_conversion(each.value, storage):
            revision = txn.compares[0].value
            label = f"the update of {each.key}" if revision else f"the new {row.kind}"
            (obj,) = yield from convert_objects(
                definition, storage, [(label, revision, each.value)], recorded
            )
            each = evolve(each, value=obj)
        operations.append(each)
    return evolve(txn, success=tuple(operations))


def _convert_read_result(
    result: Any, definition: CustomResourceDefinition, row: Kind, recorded: RecordedReplies
) -> Subroutine:
    """Return the result of a read with its objects in the version of ``row``."""

    def in_version(found: Sequence[tuple[Any, int]]) -> Subroutine:
        others = [(store_key_of(obj), at, obj) for obj, at in found if _needs_conversion(obj, row)]
        results = iter((yield from convert_objects(definition, row, others, recorded)))
        return [next(results) if _needs_conversion(obj, row) else obj for obj, _ in found]

    if isinstance(result, CachedObject):
        (obj,) = yield from in_version([(result.obj, result.resource_version)])
        return evolve(result, obj=obj)
    if isinstance(result, RangeReply):
        values = yield from in_version([(each.value, each.mod_revision) for each in result.kvs])
        kvs = (evolve(each, value=obj) for each, obj in zip(result.kvs, values, strict=True))
        return evolve(result, kvs=tuple(kvs))
    if isinstance(result, TxnReply):
        replies = []
        for each in result.replies:
            replies.append((yield from _convert_read_result(each, definition, row, recorded)))
        return evolve(result, replies=tuple(replies))
    if isinstance(result, WatchCache) and (cached := result.objects.get(row.name)):
        values = yield from in_version([(e.obj, e.resource_version) for e in cached.values()])
        pairs = zip(cached.items(), values, strict=True)
        objects = FrozenMap({key: evolve(each, obj=obj) for (key, each), obj in pairs})
        return evolve(result, objects=result.objects.set(row.name, objects))
    return result
