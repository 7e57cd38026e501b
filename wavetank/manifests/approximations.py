"""Approximations for kinds whose controllers the model does not run."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.manifests.located_yaml import LocatedValue

REPLICATION_CONTROLLER = "ReplicationController"

_SAME_NAME_SECRET_KINDS = ("SealedSecret", "ExternalSecret", "OnePasswordItem", "Bundle")
"""Custom kinds for which an operator creates a Secret or ConfigMap with the same name."""


def as_replica_set(item: LocatedValue) -> LocatedValue:
    """Convert a ReplicationController to the equivalent ReplicaSet. Return other kinds unchanged.

    Kubernetes runs both with one controller (pkg/controller/replication/conversion.go). A missing
    selector defaults to the pod template's labels.
    """
    kind, spec = _lookup_path(item, "kind"), _lookup_path(item, "spec")
    if kind is None or kind.value != REPLICATION_CONTROLLER or spec is None:
        return item
    labels = _lookup_path(spec, "selector")
    if labels is None or not labels.value:
        labels = _lookup_path(spec, "template", "metadata", "labels")
    if labels is None:
        return item
    selector = LocatedValue({"matchLabels": labels}, labels.line)
    overrides = {
        "apiVersion": LocatedValue("apps/v1", kind.line),
        "kind": LocatedValue("ReplicaSet", kind.line),
        "spec": LocatedValue({**spec.value, "selector": selector}, spec.line),
    }
    return LocatedValue({**item.value, **overrides}, item.line)


def generated_secret_names(item: LocatedValue) -> Iterator[str]:
    """Yield the names of the Secrets that a custom resource asks an operator to create."""
    kind = _lookup_path(item, "kind")
    paths = [("spec", "secretName"), ("spec", "target", "name"), ("spec", "destination", "name")]
    if kind is not None and kind.value in _SAME_NAME_SECRET_KINDS:
        paths.append(("metadata", "name"))
    for path in paths:
        found = _lookup_path(item, *path)
        if found is not None and isinstance(found.value, str):
            yield found.value


def keda_min_replicas(item: LocatedValue) -> Iterator[tuple[str, int]]:
    """For a KEDA ScaledObject, yield its target's kind and key with its ``minReplicaCount``."""

    def value_or(default: Any, *path: str) -> Any:
        found = _lookup_path(item, *path)
        return found.value if found and isinstance(found.value, type(default)) else default

    if value_or("", "kind") == "ScaledObject":
        target = ("spec", "scaleTargetRef")
        key = f"{value_or('default', 'metadata', 'namespace')}/{value_or('', *target, 'name')}"
        yield (
            f"{value_or('Deployment', *target, 'kind')} {key}",
            value_or(0, "spec", "minReplicaCount"),
        )


def _lookup_path(item: LocatedValue | None, *path: str) -> LocatedValue | None:
    for name in path:
        item = item.value.get(name) if item is not None and isinstance(item.value, dict) else None
    return item
