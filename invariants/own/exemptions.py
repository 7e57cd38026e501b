"""What a level-triggered controller may leave as it is, be it a model controller or an operator."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.meta import KubeObject, key_of
from wavetank.model.cluster.cluster import ControlPlane

RETAINED_KINDS = ("Job", "PersistentVolumeClaim", "ReplicaSet", "ControllerRevision")
"""Kinds that are meant to stay as created: completed work, data and revision history."""

CURRENT_STATE_FIELDS = re.compile(
    "observedGeneration|replicas|(ready|available|updated)(Replicas)?"
)
"""Status fields that, by the API conventions, describe the current state."""

RUN_ONCE_KINDS = ("Job", "Pod")
"""Kinds that need not be recreated after deletion."""

_PAUSE_FIELD = re.compile("pause|suspend|unmanaged", re.IGNORECASE)


def is_paused(obj: KubeObject) -> bool:
    """Return whether a custom resource's spec has ``paused: true`` or an equivalent field."""
    spec = obj.spec if isinstance(obj, CustomResource) and isinstance(obj.spec, Mapping) else {}
    return any(
        it == "Unmanaged" or (it is True and _PAUSE_FIELD.search(name)) for name, it in spec.items()
    )


def references_deleted_object(plane: ControlPlane, spec: Any) -> bool:
    """Return whether a string in the spec names an initial object that no longer exists."""
    if isinstance(spec, Mapping | tuple):
        inside = spec.values() if isinstance(spec, Mapping) else spec
        return any(references_deleted_object(plane, each) for each in inside)
    named = (obj for obj in plane.config.objects if obj.metadata.name == spec)
    return any(plane.stored_object(obj.kind, key_of(obj)) is None for obj in named)
