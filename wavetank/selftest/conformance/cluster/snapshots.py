"""Snapshots of a scenario's objects, normalised for comparison: each as its fields by path.

Every field is compared unless this file excludes it. Nondeterministic values are replaced: a
generated name by its prefix, a template hash by its image, a UID by whether the object still
exists, and a time within the scenario by its round.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from datetime import datetime
from functools import lru_cache
from typing import Any

ROUND_SECONDS = 10
"""Seconds from one round to the next. The timers in scenarios expire between two rounds."""

NONDETERMINISTIC_FIELDS = (
    r"\w+\.(apiVersion|metadata\.(uid|namespace|managedFields|generation))",
    r".*\.(resourceVersion|message)",
    r"EndpointSlice\.metadata\.creationTimestamp",
    r"Pod\..*(Time|creationTimestamp|At)",
)
"""Human-readable messages, and fields that depend on the order of writes within a round or on which
of two equivalent pods is chosen.
"""

API_SERVER_FIELDS = (
    r".*[tT]emplate\.spec\.(?!containers\.0\.image$).*",
    r"Pod\.spec\.(dnsPolicy|enableServiceLinks|containers\.\d\.(termination|imagePull)\w+)",
    r"Service\.spec\.(clusterIPs?|ports\.\d\.nodePort)",
    r"Pod\.spec\.(priority|preemptionPolicy|volumes\.\d\.iscsi)",
    r"Pod\.status\.conditions\.(ContainersReady|Initialized|PodReadyToStartContainers)",
    r"StatefulSet\.spec\.updateStrategy",
    r"Node\.status",
)
"""Fields that no controller sets."""

UNMODELLED_FIELDS = (
    r"Pod\.status\.conditions\.(PodScheduled|\w+\.observedGeneration)",
    r"Pod\.metadata\.(generateName|labels\.pod-template-generation)",
    r"Pod\.spec\.(hostname|containers\.\d\.env)",
    r".*/revision-history",
    r"Namespace\.status\.conditions\.NamespaceDeletion\w+",
    r"PodDisruptionBudget\.status\.conditions",
    r"ControllerRevision\.metadata\.labels\.controller.*hash",
    r".*\.(fullyLabeledReplicas|lastProbeTime|lastPhaseTransitionTime|collisionCount)",
    r".*/(last-change-trigger-time|bound-by-controller|bind-completed|selected-node)",
    r"PersistentVolumeClaim\.metadata\.ownerReferences\.\d\.(controller|blockOwnerDeletion)",
)
"""Fields that real controllers write, and the model's write differently or not at all."""

_IGNORED_FIELD_PATTERN = re.compile(
    rf"({'|'.join(NONDETERMINISTIC_FIELDS + API_SERVER_FIELDS + UNMODELLED_FIELDS)})(\.|$)"
)
_TIMESTAMP_PATTERN = re.compile(r"\d{4}-\d\d-\d\dT")
_HASH_LABEL_BY_KIND = {"ReplicaSet": "pod-template-hash", "ControllerRevision": "controller"}
_UNORDERED_LIST_FIELDS = (
    "endpoints",
    "subsets",
    "addresses",
    "notReadyAddresses",
    "ports",
    "tolerations",
)


def take_snapshot(
    objects: list[Any], begins: int, hashes: dict[str, str], also: tuple[str, ...]
) -> list[tuple[Any, Any]]:
    """Return (normalised fields, object) for each object, sorted by the normalised fields.

    ``hashes`` maps hashed names to their replacements; new ones are added to it. ``also`` has
    patterns of paths that are compared although this file excludes them.
    """
    replacements = {}
    for obj in objects:
        metadata = obj["metadata"]
        replacements[metadata["uid"]] = "there"
        if metadata.get("generateName") and "statefulset" not in str(metadata.get("labels")):
            replacements[metadata["name"]] = metadata["generateName"] + "*"
        if obj["kind"] in _HASH_LABEL_BY_KIND and _HASH_LABEL_BY_KIND[obj["kind"]] in str(
            metadata.get("labels")
        ):
            template = obj.get("data", obj)["spec"]["template"]
            image = template["spec"]["containers"][0]["image"]
            hashes[metadata["name"]] = f"<{image}>"

    def normalise_value(value: Any, key: str) -> Any:
        if not isinstance(value, str):
            return value
        if key.endswith("uid"):
            return replacements.get(value, "gone")
        if _TIMESTAMP_PATTERN.match(value):
            since = int(datetime.fromisoformat(value).timestamp()) - begins
            return (
                since
                if since < 0
                else "yes"
                if "deletion" in key
                else f"round {since // ROUND_SECONDS}"
            )
        if "hash" in key:
            return next((hashes[name] for name in hashes if name.endswith(value)), value)
        name = replacements.get(value, value).removesuffix("-*").removesuffix("-")
        return hashes.get(name, name)

    def fields(value: Any, path: str, key: str) -> Iterator[tuple[str, Any]]:
        if _is_ignored_field(path, also) or value is None:
            return
        if isinstance(value, list):
            if key == "tolerations":  # admission adds these, and no controller
                value = [each for each in value if each.get("tolerationSeconds") != 300]
            if key == "taints":  # concurrent workers add the control plane's taints in any order
                value = sorted(
                    value, key=lambda t: t["key"] + t["effect"] if "timeAdded" in t else ""
                )
            if key in _UNORDERED_LIST_FIELDS:
                value = sorted(value, key=lambda each: str(sorted(fields(each, f"{path}.0", ""))))
            by_type = key == "conditions" and len({each["type"] for each in value}) == len(value)
            value = {each["type"] if by_type else str(n): each for n, each in enumerate(value)}
        if isinstance(value, dict):
            for name, item in value.items():
                yield from fields(item, f"{path}.{replacements.get(name, name)}", name)
        else:
            yield path.partition(".")[2], normalise_value(value, key)

    def normalise_object(obj: Any) -> dict[str, Any]:
        generation = obj["metadata"].get("generation")
        if obj.get("spec", {}).get("nodeName"):  # kept until 1.34, but meaningless once bound
            obj = obj | {"status": obj["status"] | {"nominatedNodeName": None}}
        return {
            path: value == generation if path.endswith(".observedGeneration") else value
            for path, value in sorted(fields(obj, obj["kind"], ""), key=lambda each: each[0])
        }

    return sorted(
        ((normalise_object(obj), obj) for obj in objects), key=lambda each: _sort_key(each[0])
    )


@lru_cache(maxsize=4096)
def _is_ignored_field(path: str, extra_fields: tuple[str, ...]) -> bool:
    return _IGNORED_FIELD_PATTERN.match(path) is not None and not any(
        re.match(each, path) for each in extra_fields
    )


def _sort_key(normalised: Any) -> tuple[str, str, str]:
    return normalised["kind"], normalised["metadata.name"], json.dumps(normalised)
