"""Interaction of server-side apply with kubectl's last-applied-configuration annotation.

Models lastappliedmanager.go and lastappliedupdater.go (apimachinery/pkg/util/managedfields). It
applies only to the manager ``kubectl`` and to objects that already have the annotation, which
kubectl manages through client-side apply. Without it, kubectl's first server-side apply would
conflict with its own earlier writes, and the next client-side apply would diff against a stale
configuration.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.json_text import json_object, json_text
from wavetank.model.api.schema.merge_schema import Schema, shape_of
from wavetank.model.apiserver.field_paths import NO_FIELDS, Fields
from wavetank.model.apiserver.structured_merge import compare, fields_of

KUBECTL = "kubectl"
ANNOTATION = "kubectl.kubernetes.io/last-applied-configuration"

LONGEST = 256 * 1024
"""Maximum total size of an object's annotations, in bytes; a larger configuration is dropped."""

_AS_IN_GO = {ord(each): f"\\u{ord(each):04x}" for each in "<>&"}


def still_as_applied(live: dict[str, Any], schema: Schema) -> Fields:
    """Return the fields set by kubectl's client-side apply that have not changed since."""
    configuration = json_object(_annotation(live))
    if configuration is None or configuration.get("apiVersion") != live.get("apiVersion"):
        return NO_FIELDS
    shape = shape_of(schema)
    since = compare(configuration, live, shape)
    return fields_of(configuration, shape) - since.written - since.removed


def with_last_applied(obj: dict[str, Any], applied: dict[str, Any]) -> dict[str, Any]:
    """Return the object with its last-applied annotation updated, if it has one."""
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
