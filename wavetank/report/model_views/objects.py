"""One-line summaries of API objects, and of the differences between two versions."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import Any

from wavetank.core.algorithms.differences import Difference, find_differences, pair_json_children
from wavetank.core.scene import Fact
from wavetank.core.secrets.passwords import number_passwords
from wavetank.core.secrets.secret_texts import LITERAL_PASSWORDS
from wavetank.invariants.plurals import format_count
from wavetank.model.api.batch import Job
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.service import EndpointSlice, Service
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.times import format_time
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.identity_cache import memoize_recent_calls


def object_name(obj: Any) -> str:
    """Return the object's kind and key: ``Pod default/web-1``."""
    return f"{obj.kind} {key_of(obj)}"


def brief_name(obj: Any) -> str:
    """Return the object's kind and key without the ``default`` namespace: ``Pod web-1``."""
    return object_name(obj).replace(" default/", " ", 1)


_MAX_IMAGE_LENGTH = 24


def short_image(image: str) -> str:
    """Return a long image name without its registry and path, and with a short digest."""
    if len(image) <= _MAX_IMAGE_LENGTH:
        return image
    name, _, digest = image.rpartition("/")[2].partition("@")
    return f"{name}@{digest.rpartition(':')[2][:7]}" if digest else name


def short_images(containers: Iterable[Any]) -> str:
    """Return the short names of the containers' images."""
    return ", ".join(short_image(each.image) for each in containers)


def object_fact(obj: Any) -> Fact:
    """Return the object's summary as one line of a card."""
    parts = [word for word in _summarize_object(obj) if word]
    if obj.metadata.deletion_timestamp is not None:
        parts.append(f"Terminating, deletionTimestamp {obj.metadata.deletion_timestamp} s")
    brief = ", ".join(parts[:3])
    return Fact(
        label=object_name(obj),
        text="; ".join([*parts, obj.metadata.uid]),
        about=key_of(obj),
        brief_label=brief_name(obj),
        brief=brief or obj.metadata.uid,
        minor=True,
    )


def summarize_main_fields(obj: Any) -> str:
    """Return the main fields of an object: ``on n1, Running, ready``."""
    return ", ".join(word for word in _summarize_object(obj) if word)


def without_default_namespace(text: str) -> str:
    """Shorten the names in a label: ``Pod default/web-1`` becomes ``Pod web-1``."""
    return text.replace(" default/", " ")


_MAX_MANIFESTS_CACHED = 4096


@memoize_recent_calls(_MAX_MANIFESTS_CACHED)
def manifest_of(obj: Any) -> dict[str, Any]:
    """Return the object as JSON data, which is cached and must not be modified."""
    data = encode_object(obj)
    if data.get("metadata", {}).get("creationTimestamp"):  # a client may spell it differently
        created = format_time(obj.metadata.creation_timestamp)
        return data | {"metadata": data["metadata"] | {"creationTimestamp": created}}
    return data


MAX_FIELDS_SHOWN = 3
"""Maximum number of changed fields in one label."""

_MAX_VALUE_LENGTH = 48
_BOOKKEEPING_FIELDS = (
    "generation",
    "Generation",
    "Time",
    "startedAt",
    *("podIP", "podIPs", "hostIP", "hostIPs"),
    *("[PodReadyToStartContainers]", "[Initialized]", "[ContainersReady]"),
    "deletionGracePeriodSeconds",
    "fullyLabeledReplicas",
)
_LEASE_TIMES = ("spec.acquireTime", "spec.renewTime")
_SIMULATED_TIME = re.compile(r"1970-01-0[1-9]T[01]\d:[0-5]\d:[0-5]\d(\.\d+)?Z")
_LIST_MERGE_KEYS = ("type", "name", "key")


def describe_changes(before: Any, after: Any) -> str:
    """Describe the fields that differ between two versions: ``spec.replicas: 3 → 2``."""
    versions = [manifest_of(before), manifest_of(after)]
    old, new = number_passwords(versions) if LITERAL_PASSWORDS else versions
    # Each change is (path, old, new). List items, annotations and status fields come last.
    changes = sorted(
        find_differences("", old, new, _pair_children),
        key=lambda each: (
            each[0].startswith("status"),
            each[0].startswith("metadata.annotations"),
            "[" in each[0],
            each[0] in _LEASE_TIMES,
        ),
    )
    changes = [each for each in changes if _is_change(*each)]
    major = [each for each in changes if not _is_bookkeeping(*each)] or changes
    major = [each for each in major if "containerStatuses" not in each[0]] or major
    parts = [
        f"{path}: {_short_value(now)}"
        if was is None
        else f"{path}: {_short_value(was)} → {_short_value(now)}"
        for path, was, now in map(_with_short_images, major[:MAX_FIELDS_SHOWN])
    ]
    if len(major) > MAX_FIELDS_SHOWN:
        parts.append(format_count(len(major) - MAX_FIELDS_SHOWN, "more field"))
    return "; ".join(parts)


def _is_change(path: str, was: Any, now: Any) -> bool:
    """Each write changes the version, and a client may spell a time in its own way."""
    if path == "metadata.resourceVersion":
        return False
    try:
        return "Time" not in path or datetime.fromisoformat(was) != datetime.fromisoformat(now)
    except TypeError, ValueError:
        return True


def _is_bookkeeping(path: str, was: Any, now: Any) -> bool:
    """Return whether a change only accompanies another, such as that of Ready or ``nodeName``."""
    if path.startswith("metadata.managedFields"):
        return True
    if path in _LEASE_TIMES:
        return False
    if path.endswith("Pressure]"):
        return "True" not in (was, now)
    return path.endswith(_BOOKKEEPING_FIELDS) or (path.endswith("[PodScheduled]") and now == "True")


def _pair_children(path: str, was: Any, now: Any) -> list[Difference] | None:
    """Pair fields, and records by their key. A record that is added or removed stays whole."""
    if not (was or now) or (path.endswith("]") and None in (was, now)):
        return None
    if isinstance(was or {}, dict) and isinstance(now or {}, dict):
        return [
            (child_path, old_value, new_value)
            for child_path, new_value, old_value in pair_json_children(path, now or {}, was or {})
            or ()
        ]
    if (old := _index_by_merge_key(was)) is not None and (
        new := _index_by_merge_key(now)
    ) is not None:
        if path.endswith("conditions"):
            old, new = ({key: e.get("status") for key, e in side.items()} for side in (old, new))
        return [(f"{path}[{key}]", old.get(key), new.get(key)) for key in new | old]
    return pair_json_children(path, was, now)


def _with_short_images(change: Difference) -> Difference:
    path, was, now = change
    if path.endswith(".image") and was and now and short_image(was) != short_image(now):
        return path, short_image(was), short_image(now)
    return change


def _index_by_merge_key(items: Any) -> dict[str, Any] | None:
    """Index a list of records by the field that identifies them, or return None."""
    if items is None:
        return {}
    if not isinstance(items, list) or not all(isinstance(each, dict) for each in items):
        return None
    for key in _LIST_MERGE_KEYS:
        found = {str(each[key]): each for each in items if each.get(key)}
        if len(found) == len(items):
            return found
    return None


def _short_value(value: Any) -> str:
    if value is None:
        return "(unset)"
    # A taint is shown by its effect, and an object reference by its UID.
    if isinstance(value, dict) and ("effect" in value or "uid" in value):
        return str(value.get("effect") or value["uid"])
    if isinstance(value, str) and _SIMULATED_TIME.fullmatch(value):
        return f"t={datetime.fromisoformat(value).timestamp():.0f} s"
    text = value if isinstance(value, str) else json.dumps(value).replace('"', "")
    if len(text) <= _MAX_VALUE_LENGTH:
        return text
    return format_count(len(value), "item") if isinstance(value, list) else "(set)"


def _summarize_object(obj: Any) -> Iterator[str]:
    match obj:
        case Pod():
            yield f"on {obj.spec.node_name}" if obj.spec.node_name else "unscheduled"
            yield obj.status.phase
            yield "ready" if obj.status.ready else "not ready"
            yield short_images(obj.spec.containers)
        case Deployment():
            yield f"{format_count(obj.spec.replicas, 'replica')}"
            yield short_images(obj.spec.template.spec.containers)
            yield f"{obj.status.available_replicas} available"
            yield "strategy Recreate" if obj.spec.strategy.type == "Recreate" else ""
        case ReplicaSet():
            yield f"{format_count(obj.spec.replicas, 'replica')}"
            yield f"{obj.status.replicas} current"
            yield f"{obj.status.available_replicas} available"
        case StatefulSet():
            yield format_count(obj.spec.replicas, "replica")
            yield short_images(obj.spec.template.spec.containers)
            yield f"{obj.status.ready_replicas} ready"
            yield f"{obj.status.updated_replicas} updated"
        case Job():
            status = obj.status
            yield f"{status.active} active, {status.succeeded} succeeded, {status.failed} failed"
        case Service():
            yield obj.spec.cluster_ip
        case Node():
            yield "Ready" if obj.status.ready == "True" else f"Ready={obj.status.ready}"
            yield from (f"taint {taint.key}:{taint.effect}" for taint in obj.spec.taints)
            yield "cordoned" if obj.spec.unschedulable else ""
        case EndpointSlice():
            yield ", ".join(e.pod for e in obj.endpoints if e.ready) or "no ready endpoints"
        case PodDisruptionBudget():
            yield f"{format_count(obj.status.disruptions_allowed, 'disruption')} allowed"
