"""Distinguishes the objects that any cluster has from those of its user."""

from __future__ import annotations

from typing import Any

from wavetank.model.api.config import ROOT_CA_CONFIG_MAP
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.config import KubeConfig

_IN_EVERY_NAMESPACE = {"ServiceAccount": "default", "ConfigMap": ROOT_CA_CONFIG_MAP}
_KINDS = frozenset({*_IN_EVERY_NAMESPACE, "Namespace", "Service", "Endpoints", "EndpointSlice"})


def without_system_objects(config: KubeConfig, objects: tuple[Any, ...]) -> tuple[Any, ...]:
    """Return the objects, all of one kind, less those that the cluster is only assumed to have."""
    if not objects or (kind := objects[0].kind) not in _KINDS:
        return objects
    assumed = {key_of(each) for each in config.assumed_objects if each.kind == kind}
    if not assumed:
        return objects
    common_name = _IN_EVERY_NAMESPACE.get(kind)
    assumed.update(key_of(each) for each in objects if each.metadata.name == common_name)
    assumed -= {key_of(each) for each in (*config.objects, *config.edits) if each.kind == kind}
    return tuple(each for each in objects if key_of(each) not in assumed)
