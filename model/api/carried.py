"""What an object carries unread: how it is looked into, and the defaults of the structs inside.

Models the parts of ``pkg/apis/core/v1/defaults.go`` that are about fields nobody here reads. Rules
of this file: the published schema says which struct stands where, so a default is written once, by
its struct. null is absence. What is not of the type that the schema has is left alone.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import lru_cache
from typing import TypeAlias

from wavetank.model.api.quantity import canonical
from wavetank.model.api.schema import openapi
from wavetank.model.api.wire import Json, Rest, thaw
from wavetank.model.frozen_map import FrozenMap

_MODE: Rest = FrozenMap({"defaultMode": 0o644})


def items_of(carried: Rest, key: str) -> Iterator[tuple[int, Rest]]:
    """The objects of a list that is carried, each with its position; none where there is none."""
    found = carried.get(key)
    for position, item in enumerate(found if isinstance(found, tuple) else ()):
        if isinstance(item, FrozenMap):
            yield position, item


def within(carried: Rest, *keys: str) -> Rest:
    """The object that is carried at these keys; an empty one where there is none."""
    for key in keys:
        found = carried.get(key)
        if not isinstance(found, FrozenMap):
            return FrozenMap()
        carried = found
    return carried


def text_of(carried: Rest, key: str) -> str:
    """A text that is carried, "" where there is none."""
    found = carried.get(key)
    return found if isinstance(found, str) else ""


def completed(said: Rest, defaults: Mapping[str, Json]) -> Rest:
    """The object with what it leaves out; itself where it leaves nothing out."""
    return said.update({key: value for key, value in defaults.items() if key not in said})


def _volume(volume: Rest) -> Rest:
    """A volume of no source is an empty directory."""
    return volume if volume.discard("name") else volume.set("emptyDir", FrozenMap())


def _limits(item: Rest) -> Rest:
    """What containers are limited to by default is the most, what they request is that limit."""
    if item.get("type") != "Container":
        return item
    for field, sources in (("default", ("max",)), ("defaultRequest", ("default", "min"))):
        for source in sources:
            amounts = completed(within(item, field), within(item, source))
            if amounts:
                item = item.set(field, amounts)
    return item


def _policy(type: str, value: int) -> Rest:
    return FrozenMap({"type": type, "value": value, "periodSeconds": 15})


_UP: Rest = FrozenMap(
    {
        "policies": (_policy("Pods", 4), _policy("Percent", 100)),
        "selectPolicy": "Max",
        "stabilizationWindowSeconds": 0,
    }
)
_DOWN: Rest = FrozenMap({"policies": (_policy("Percent", 100),), "selectPolicy": "Max"})


def full_behavior(said: Rest) -> Rest:
    """How fast an autoscaler goes up and down, once anything is said of it."""
    up, down = (within(said, field) for field in ("scaleUp", "scaleDown"))
    return said.update({"scaleUp": completed(up, _UP), "scaleDown": completed(down, _DOWN)})


def _debugging(container: Rest) -> Rest:
    """An ephemeral container pulls its image and ends as others do."""
    _, _, tag = text_of(container, "image").rpartition("/")[2].partition(":")
    latest = "@" not in text_of(container, "image") and tag in ("", "latest")
    said = FrozenMap({"imagePullPolicy": "Always" if latest else "IfNotPresent"})
    return completed(container, said.update(_ENDS))


_ENDS: Rest = FrozenMap(
    {
        "resources": FrozenMap(),
        "terminationMessagePath": "/dev/termination-log",
        "terminationMessagePolicy": "File",
    }
)

_HOOK: Rest = FrozenMap(
    {
        "failurePolicy": "Fail",
        "matchPolicy": "Equivalent",
        "namespaceSelector": FrozenMap(),
        "objectSelector": FrozenMap(),
        "timeoutSeconds": 10,
    }
)

_Defaults: TypeAlias = Rest | Callable[[Rest], Rest]

DEFAULTS: Mapping[str, _Defaults] = {
    "core/v1/Volume": _volume,
    "core/v1/EphemeralContainer": _debugging,
    "core/v1/ConfigMapVolumeSource": _MODE,
    "core/v1/SecretVolumeSource": _MODE,
    "core/v1/DownwardAPIVolumeSource": _MODE,
    "core/v1/ProjectedVolumeSource": _MODE,
    "core/v1/ServiceAccountTokenProjection": FrozenMap({"expirationSeconds": 3600}),
    "core/v1/HostPathVolumeSource": FrozenMap({"type": ""}),
    "core/v1/ObjectFieldSelector": FrozenMap({"apiVersion": "v1"}),
    "core/v1/ResourceFieldSelector": FrozenMap({"divisor": "0"}),
    "core/v1/HTTPGetAction": FrozenMap({"path": "/", "scheme": "HTTP"}),
    "core/v1/EndpointPort": FrozenMap({"protocol": "TCP"}),
    "core/v1/GRPCAction": FrozenMap({"service": ""}),
    "core/v1/Probe": FrozenMap(
        {"timeoutSeconds": 1, "periodSeconds": 10, "successThreshold": 1, "failureThreshold": 3}
    ),
    "core/v1/PersistentVolumeClaimSpec": FrozenMap({"volumeMode": "Filesystem"}),
    "core/v1/PersistentVolumeClaim": FrozenMap(
        {
            "apiVersion": "v1",
            "kind": "PersistentVolumeClaim",
            "status": FrozenMap({"phase": "Pending"}),
        }
    ),
    "autoscaling/v2/HorizontalPodAutoscalerBehavior": full_behavior,
    "core/v1/PersistentVolumeClaimStatus": FrozenMap({"phase": "Pending"}),
    "core/v1/LoadBalancerIngress": lambda point: completed(
        point, {"ipMode": "VIP"} if "ip" in point else {}
    ),
    "networking/v1/IngressClassParametersReference": FrozenMap({"scope": "Cluster"}),
    "core/v1/LimitRangeItem": _limits,
    "batch/v1/PodFailurePolicyOnPodConditionsPattern": FrozenMap({"status": "True"}),
    "admissionregistration/v1/ValidatingWebhook": _HOOK,
    "admissionregistration/v1/MutatingWebhook": _HOOK.set("reinvocationPolicy", "Never"),
    "admissionregistration/v1/RuleWithOperations": FrozenMap({"scope": "*"}),
    "admissionregistration/v1/ServiceReference": FrozenMap({"port": 443}),
}
"""By struct: the fields that the API server writes where they are left out, or how it does."""

_NONE: Rest = FrozenMap()


@lru_cache(maxsize=1024)
def with_defaults(carried: Rest, struct: str) -> Rest:
    """What an object of this struct carries, with the defaults of the structs inside."""
    fields = openapi.struct(struct)
    for key, item in carried.items():
        if key in fields and (
            isinstance(item, FrozenMap | tuple) or fields[key].type == "quantity"
        ):
            now = _filled(item, fields[key].type)
            if now is not item:
                carried = carried.set(key, now)
    return carried


def _filled(item: Json, type: str) -> Json:
    if type == "quantity":
        spelled = canonical(thaw(item))
        return spelled if isinstance(spelled, str) and spelled != item else item
    if type == "{}quantity" and isinstance(item, FrozenMap):
        amounts = FrozenMap({name: _filled(each, "quantity") for name, each in item.items()})
        return item if amounts == item else amounts
    if type.startswith("[]"):
        if not isinstance(item, tuple):
            return item
        items = tuple(_filled(each, type[2:]) for each in item)
        return item if all(a is b for a, b in zip(items, item, strict=True)) else items
    if "/" not in type or type.startswith("{}") or not isinstance(item, FrozenMap):
        return item
    said = item
    for key, value in item.items():
        if value is None:
            said = said.discard(key)
    said = with_defaults(said, type)
    defaults = DEFAULTS.get(type, _NONE)
    return defaults(said) if callable(defaults) else completed(said, defaults)
