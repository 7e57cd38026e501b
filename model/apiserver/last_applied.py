"""What kubectl has applied from the client side, as far as server-side apply minds it.

Models lastappliedmanager.go and lastappliedupdater.go (apimachinery/pkg/util/managedfields). Rules
of this file: it is about the manager ``kubectl`` and an annotation that is there already. Such an
object belongs to kubectl in another way of writing; without this its first server-side apply would
be in conflict with itself, and the next apply from the client side would compare with old things.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.json_text import json_object, json_text
from wavetank.model.api.schema.shapes import Schema, shape_of
from wavetank.model.apiserver.by_shape import compare, fields_of
from wavetank.model.apiserver.field_paths import NO_FIELDS, Fields

KUBECTL = "kubectl"
ANNOTATION = "kubectl.kubernetes.io/last-applied-configuration"

LONGEST = 256 * 1024
"""How many bytes of annotations an object may have; a longer configuration is not kept."""

_AS_IN_GO = {ord(each): f"\\u{ord(each):04x}" for each in "<>&"}


def still_as_applied(live: dict[str, Any], schema: Schema) -> Fields:
    """The fields that kubectl applied from the client side, and nobody has changed since."""
    said = json_object(_annotation(live))
    if said is None or said.get("apiVersion") != live.get("apiVersion"):
        return NO_FIELDS
    shape = shape_of(schema)
    since = compare(said, live, shape)
    return fields_of(said, shape) - since.written - since.removed


def with_last_applied(obj: dict[str, Any], applied: dict[str, Any]) -> dict[str, Any]:
    """The object with its annotation brought up to date, if it has one."""
    if not _annotation(obj):
        return obj
    annotations = dict(obj["metadata"]["annotations"])
    text = json_text(_without_annotation(applied)).translate(_AS_IN_GO) + "\n"
    annotations[ANNOTATION] = text
    texts = (str(text) for pair in annotations.items() for text in pair)
    if sum(len(text.encode("utf-8", "surrogatepass")) for text in texts) > LONGEST:
        del annotations[ANNOTATION]
    return {**obj, "metadata": {**obj["metadata"], "annotations": annotations}}


def _annotation(obj: dict[str, Any]) -> str:
    annotations = (obj.get("metadata") or {}).get("annotations") or {}
    return str(annotations.get(ANNOTATION) or "")


def _without_annotation(applied: dict[str, Any]) -> dict[str, Any]:
    if not _annotation(applied):
        return applied
    metadata = applied["metadata"]
    annotations = {key: each for key, each in metadata["annotations"].items() if key != ANNOTATION}
    return {**applied, "metadata": {**metadata, "annotations": annotations}}
