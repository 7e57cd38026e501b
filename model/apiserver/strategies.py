"""What the server writes into objects of some kinds when they are created, or change.

Models ``PrepareForCreate`` and ``PrepareForUpdate`` of the strategies in pkg/registry. Rules of
this file: only what clients over HTTP see and nobody inside a world looks at (``Terms.in_full``).
"""

from __future__ import annotations

import re
from typing import Any

from wavetank.model.api.carried import items_of, text_of
from wavetank.model.api.times import format_time
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

TEMPLATE_GENERATION = "deprecated.daemonset.template.generation"
_PHASE_SINCE = "lastPhaseTransitionTime"


def prepared_for_create(obj: Any, now: int) -> Any:
    """The new object; ``now``: the server's clock, in seconds."""
    obj = _with_secrets_by_name(obj)
    if obj.kind == "DaemonSet":
        return _with_template_generation(obj, max(_template_generation(obj), 1))
    if obj.kind == "PersistentVolume":
        return _in_phase_since(obj, format_time(now))
    if obj.kind == "Namespace" and "kubernetes" not in obj.spec.finalizers:
        return evolve(obj, spec=evolve(obj.spec, finalizers=(*obj.spec.finalizers, "kubernetes")))
    if obj.kind == "Pod" and obj.spec.termination_grace_period_seconds < 0:
        obj = evolve(obj, spec=evolve(obj.spec, termination_grace_period_seconds=1))
    if obj.kind == "Pod":
        told = tuple(evolve(each, last_transition_time=now) for each in obj.status.conditions)
        return evolve(obj, status=evolve(obj.status, conditions=told))
    return obj


def prepared_for_update(stored: Any, obj: Any) -> Any:
    """What the stored object is to become."""
    obj = _with_secrets_by_name(obj)
    if obj.kind != "DaemonSet" or not _template_generation(stored):
        return obj
    is_new = obj.spec.template != stored.spec.template
    return _with_template_generation(obj, _template_generation(stored) + is_new)


def prepared_for_status(stored: Any, obj: Any, now: int) -> Any:
    """The same where its status is written."""
    if obj.kind != "PersistentVolume":
        return prepared_for_update(stored, obj)
    was, said = stored.status.rest.get(_PHASE_SINCE), obj.status.rest.get(_PHASE_SINCE)
    if obj.status.phase != stored.status.phase and said in (None, was):
        return _in_phase_since(obj, format_time(now))
    return _in_phase_since(obj, was) if was and not said else obj


def _with_secrets_by_name(obj: Any) -> Any:
    """Of its secrets a ServiceAccount keeps the names."""
    if obj.kind != "ServiceAccount" or "secrets" not in obj.rest:
        return obj
    names = (text_of(each, "name") for _, each in items_of(obj.rest, "secrets"))
    secrets = tuple(FrozenMap({"name": name} if name else {}) for name in names)
    return evolve(obj, rest=obj.rest.set("secrets", secrets))


def _with_template_generation(obj: Any, count: int) -> Any:
    """A DaemonSet that says how often its template has changed."""
    annotations = obj.metadata.annotations.set(TEMPLATE_GENERATION, str(count))
    return evolve(obj, metadata=evolve(obj.metadata, annotations=annotations))


def _template_generation(obj: Any) -> int:
    said = obj.metadata.annotations.get(TEMPLATE_GENERATION, "")
    return int(said) if re.fullmatch("[0-9]{1,19}", said) else 0


def _in_phase_since(obj: Any, time: str) -> Any:
    return evolve(obj, status=evolve(obj.status, rest=obj.status.rest.set(_PHASE_SINCE, time)))
