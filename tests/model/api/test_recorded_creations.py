"""Defaults and validation against what a real API server made of random objects (1.20.2)."""

from __future__ import annotations

import gzip
import json
from collections import Counter
from collections.abc import Iterator
from typing import Any

import pytest
from attrs import evolve

from tests.support.external_data import skip_unless_exists
from tests.support.paths import SHARED
from wavetank.model.api.kinds import find_kind, validate_object_create
from wavetank.model.api.object_codec import decode_object, encode_object, prepare_for_storage

RECORDED = SHARED / "conformance/kubernetes/apiserver/requests.jsonl.gz"

pytestmark = skip_unless_exists(RECORDED)

OTHERS = {
    "Deployment.spec.template.metadata.creationTimestamp": "null is no longer written",
    "ReplicaSet.spec.template.metadata.creationTimestamp": "null is no longer written",
    "Job.spec.template.metadata.creationTimestamp": "null is no longer written",
    "Job.spec.template.metadata.labels": "made of the uid",
    "Job.spec.selector": "made of the uid",
    "Job.spec.completionMode": "newer than the recording, 1.21",
    "Job.spec.podReplacementPolicy": "newer than the recording, 1.28",
    "Job.spec.suspend": "newer than the recording, 1.21",
    "Pod.spec.preemptionPolicy": "the Priority admission plugin",
    "Pod.spec.priority": "the Priority admission plugin",
    "Pod.spec.tolerations": "the DefaultTolerationSeconds admission plugin",
    "Service.spec.clusterIP": "the allocator of addresses",
    "Service.spec.clusterIPs": "the allocator of addresses",
    "Service.spec.internalTrafficPolicy": "newer than the recording, 1.21",
    "PodDisruptionBudget.apiVersion": "kept in policy/v1",
}
"""Fields that the answers have and that are neither defaults nor validation."""


def recorded_creations() -> Iterator[tuple[Any, dict[str, Any]]]:
    """(the object as we would store it, the answer) of every creation of a kind."""
    for line in gzip.decompress(RECORDED.read_bytes()).decode().splitlines():
        for step in json.loads(line)["steps"]:
            body = step["request"].get("body")
            if step["request"]["method"] != "POST" or not isinstance(body, dict):
                continue
            row = find_kind(body.get("apiVersion", ""), body.get("kind", ""))
            if row is None:
                continue
            obj = row.new(decode_object(body))
            namespace = "ns" if row.namespaced else ""
            obj = evolve(obj, metadata=evolve(obj.metadata, namespace=namespace))
            yield prepare_for_storage(obj), step["response"]


def differences(ours: Any, real: Any, path: str) -> Iterator[str]:
    """Paths at which two JSON values differ."""
    if isinstance(ours, dict) and isinstance(real, dict):
        for key in sorted({*ours, *real}):
            if key not in ours or key not in real:
                yield f"{path}.{key}"
            else:
                yield from differences(ours[key], real[key], f"{path}.{key}")
    elif isinstance(ours, list) and isinstance(real, list) and len(ours) == len(real):
        for left, right in zip(ours, real, strict=True):
            yield from differences(left, right, f"{path}[]")
    elif ours != real:
        yield path


@pytest.mark.slow
def test_defaults_match_the_real_api_server() -> None:
    found: Counter[str] = Counter()
    count = 0
    for obj, answer in recorded_creations():
        if answer["code"] != 201:
            continue
        count += 1
        ours, real = encode_object(obj), dict(answer["body"])
        ours.pop("metadata"), real.pop("metadata")
        found.update(differences(ours, real, obj.kind))
    assert count > 900
    assert not {path: n for path, n in found.items() if path not in OTHERS}


@pytest.mark.slow
def test_validation_causes_match_the_real_api_server() -> None:
    agreed = 0
    for obj, answer in recorded_creations():
        ours = sorted((cause.field, cause.reason) for cause in validate_object_create(obj))
        if answer["code"] == 201:
            assert not ours
            agreed += 1
        elif answer["code"] == 422:
            given = answer["body"]["details"]["causes"]
            real = sorted((cause["field"], cause["reason"]) for cause in given)
            if real == [("spec.clusterIPs", "FieldValueInvalid")]:
                continue  # the address is taken
            assert ours == real
            agreed += 1
    assert agreed > 1100
