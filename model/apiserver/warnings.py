"""What a client is warned of when it creates an object that is valid, but hardly what it wants.

Models ``pkg/api/pod/warnings.go`` and the ``WarningsOnCreate`` of the kinds with a pod template.
Rules of this file: it reads the object as clients see it, and refuses nothing.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from wavetank.model.api.names import not_a_label

_TEMPLATES = {
    "Pod": (),
    "CronJob": ("spec", "jobTemplate", "spec", "template"),
    **dict.fromkeys(
        ("DaemonSet", "Deployment", "Job", "ReplicaSet", "ReplicationController", "StatefulSet"),
        ("spec", "template"),
    ),
}
"""By kind: where in the object its pod is described."""


def warnings_on_create(obj: Mapping[str, Any]) -> Iterator[str]:
    """The warnings about a new object, given as JSON."""
    way = _TEMPLATES.get(obj.get("kind", ""))
    if way is None:
        return
    if not way and (why := not_a_label(obj["metadata"]["name"])) is not None:
        yield f"metadata.name: it becomes the pod's hostname, and should be a DNS label: {why}"
    for key in way:
        obj = obj.get(key) or {}
    yield from _of_pod(obj.get("spec") or {}, ".".join((*way, "spec")))


def _of_pod(spec: Mapping[str, Any], at: str) -> Iterator[str]:
    if (spec.get("terminationGracePeriodSeconds") or 0) < 0:
        yield f"{at}.terminationGracePeriodSeconds: must be >= 0; a negative one counts as 1"
    for number, each in enumerate(spec.get("imagePullSecrets") or ()):
        if not each.get("name"):
            yield f"{at}.imagePullSecrets[{number}].name: is empty"
    for number, each in enumerate(spec.get("topologySpreadConstraints") or ()):
        if each.get("labelSelector") is None:
            yield f"{at}.topologySpreadConstraints[{number}].labelSelector: {_NONE}"
    for name in ("podAffinity", "podAntiAffinity"):
        terms = (spec.get("affinity") or {}).get(name) or {}
        for key in ("required", "preferred"):
            key += "DuringSchedulingIgnoredDuringExecution"
            for number, each in enumerate(terms.get(key) or ()):
                inner = ".podAffinityTerm" if "podAffinityTerm" in each else ""
                if (each.get("podAffinityTerm") or each).get("labelSelector") is None:
                    yield f"{at}.affinity.{name}.{key}[{number}]{inner}.labelSelector: {_NONE}"
    for key in ("initContainers", "containers"):
        for number, each in enumerate(spec.get(key) or ()):
            yield from _hidden(each.get("env") or (), f"{at}.{key}[{number}].env")


_NONE = "without one no pod is matched"


def _hidden(env: Sequence[Mapping[str, Any]], at: str) -> Iterator[str]:
    """Variables that take the place of an earlier one, and do not build on it."""
    seen = set()
    for number, each in enumerate(env):
        name, value = each.get("name"), each.get("value") or ""
        own = f"$({name})"
        if name in seen and (each.get("valueFrom") or value == own or own not in value):
            yield f'{at}[{number}]: hides previous definition of "{name}"'
        seen.add(name)
