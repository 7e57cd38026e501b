"""Per-kind registry strategies: fields that the server sets on create and update.

Models ``PrepareForCreate`` and ``PrepareForUpdate`` of the strategies in pkg/registry. Covers only
the fields that HTTP clients see and no simulated component reads, so it applies only if
``HandlerOptions.in_full`` is set.
"""

from __future__ import annotations

import re
from typing import Any

from wavetank.model.api.meta import with_annotation
from wavetank.model.api.rbac import ADMINISTRATOR, User
from wavetank.model.api.times import format_time
from wavetank.model.api.untyped_fields import enumerate_list_field, nested_object, string_field
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

TEMPLATE_GENERATION = "deprecated.daemonset.template.generation"
_DATA_SOURCE_FIELDS = ("dataSource", "dataSourceRef")
_PHASE_TRANSITION_TIME = "lastPhaseTransitionTime"


def apply_create_strategy(obj: Any, now: int, *, user: User | None = None) -> Any:
    """Return the object prepared for creation. ``now`` is the server's clock, in seconds.

    ``user`` sends the request; None is an administrator.
    """
    obj = _with_secrets_by_name(obj)
    if obj.kind == "CertificateSigningRequest":
        return _with_requester(obj, user or ADMINISTRATOR)
    if obj.kind == "PersistentVolumeClaim":
        return _with_both_data_sources(obj)
    if obj.kind == "DaemonSet":
        return _with_template_generation(obj, max(_template_generation(obj), 1))
    if obj.kind == "PersistentVolume":
        return _with_phase_transition_time(obj, format_time(now))
    if obj.kind == "Namespace" and "kubernetes" not in obj.spec.finalizers:
        return evolve(obj, spec=evolve(obj.spec, finalizers=(*obj.spec.finalizers, "kubernetes")))
    if obj.kind == "Pod" and obj.spec.termination_grace_period_seconds < 0:
        obj = evolve(obj, spec=evolve(obj.spec, termination_grace_period_seconds=1))
    if obj.kind == "Pod":
        conditions = tuple(evolve(each, last_transition_time=now) for each in obj.status.conditions)
        return evolve(obj, status=evolve(obj.status, conditions=conditions))
    return obj


def apply_update_strategy(stored: Any, obj: Any) -> Any:
    """Return the object prepared for an update of ``stored``."""
    obj = _with_secrets_by_name(obj)
    if obj.kind == "PersistentVolumeClaim" and stored.spec.rest.keys() >= {*_DATA_SOURCE_FIELDS}:
        return _with_both_data_sources(obj)
    if obj.kind != "DaemonSet" or not _template_generation(stored):
        return obj
    template_changed = obj.spec.template != stored.spec.template
    return _with_template_generation(obj, _template_generation(stored) + template_changed)


def apply_status_strategy(stored: Any, obj: Any, now: int) -> Any:
    """Return the object prepared for a status update of ``stored``."""
    if obj.kind == "CustomResourceDefinition" and not obj.status.rest.get("storedVersions"):
        versions = tuple(each.name for each in obj.spec.versions if each.storage)
        rest = obj.status.rest.set("storedVersions", versions)
        return evolve(obj, status=evolve(obj.status, rest=rest))
    if obj.kind != "PersistentVolume":
        return apply_update_strategy(stored, obj)
    old_time = stored.status.rest.get(_PHASE_TRANSITION_TIME)
    new_time = obj.status.rest.get(_PHASE_TRANSITION_TIME)
    if obj.status.phase != stored.status.phase and new_time in (None, old_time):
        return _with_phase_transition_time(obj, format_time(now))
    return _with_phase_transition_time(obj, old_time) if old_time and not new_time else obj


def _with_both_data_sources(claim: Any) -> Any:
    """Copy ``dataSource`` to ``dataSourceRef``, or the reverse, and drop a source of no known kind.

    The rules are those of ``PersistentVolumeClaimSpec.DataSourceRef`` in k8s.io/api/core/v1.
    """
    rest = claim.spec.rest
    source, reference = (nested_object(rest, key) for key in _DATA_SOURCE_FIELDS)
    if not reference and source.get("kind") not in ("PersistentVolumeClaim", "VolumeSnapshot"):
        rest = rest.discard("dataSource")
    elif not (source and reference) and "namespace" not in reference:
        rest = rest.update(dict.fromkeys(_DATA_SOURCE_FIELDS, source or reference))
    return evolve(claim, spec=evolve(claim.spec, rest=rest))


def _with_requester(request: Any, user: User) -> Any:
    """Replace the identity in a CertificateSigningRequest, which approvers trust, by the user's.

    See ``PrepareForCreate`` in pkg/registry/certificates/certificates/strategy.go.
    """
    groups = tuple(dict.fromkeys((*user.groups, "system:authenticated")))
    rest = request.spec.rest.discard("uid").discard("extra")
    rest = rest.update({"username": user.name, "groups": groups})
    return evolve(request, spec=evolve(request.spec, rest=rest))


def _with_secrets_by_name(obj: Any) -> Any:
    """Reduce a ServiceAccount's secret references to their names."""
    if obj.kind != "ServiceAccount" or "secrets" not in obj.rest:
        return obj
    names = (string_field(each, "name") for _, each in enumerate_list_field(obj.rest, "secrets"))
    secrets = tuple(FrozenMap({"name": name} if name else {}) for name in names)
    return evolve(obj, rest=obj.rest.set("secrets", secrets))


def _with_template_generation(obj: Any, count: int) -> Any:
    """Return the DaemonSet with its template generation annotation set to ``count``."""
    return with_annotation(obj, TEMPLATE_GENERATION, str(count))


def _template_generation(obj: Any) -> int:
    text = obj.metadata.annotations.get(TEMPLATE_GENERATION, "")
    return int(text) if re.fullmatch("[0-9]{1,19}", text) else 0


def _with_phase_transition_time(obj: Any, time: str) -> Any:
    return evolve(
        obj, status=evolve(obj.status, rest=obj.status.rest.set(_PHASE_TRANSITION_TIME, time))
    )
