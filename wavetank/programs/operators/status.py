"""What the status of a custom resource says about it, by the usual conventions."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.invariants.own.exemptions import is_paused
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.json_mapping import thaw
from wavetank.model.cluster.cluster import ControlPlane

_HEALTHY_CONDITION = re.compile("Ready|Available|Healthy|Reconciled|ReconcileSuccess|Synced")
_COMPONENT_READY_CONDITION = re.compile(r"\w+(?<!Not)(Ready|Available)")
"""The condition of a component. It may be optional, so this counts only without an overall one."""
_UNHEALTHY_CONDITION = re.compile(r"(?!No[A-Zt])\w*(Degraded|Failed|Failure|Error|Stalled)")
IN_PROGRESS_CONDITION = re.compile(
    r"(Progressing|Reconciling)=True(?!.*(Available|Complete|Succe))"
)
_PHASE_FIELDS = ("phase", "state", "status")
_HEALTHY_PHASE = re.compile("ready|running|available|healthy|active", re.IGNORECASE)
_UNHEALTHY_PHASE = re.compile(
    "pending|starting|initiali[sz]ing|creating|provisioning|bootstrapping|waiting|not.?ready"
    "|reconciling|progressing|deploying|installing|unhealthy|unavailable|degraded|\\w*failed"
    "|failure|error|invalid",
    re.IGNORECASE,
)
_TERMINAL_PHASE = re.compile("completed?|succeeded|finished|done", re.IGNORECASE)
_SIZE_FIELDS = ("replicas", "size", "instances", "members")


def custom_resources_in(plane: ControlPlane) -> list[CustomResource]:
    """Return the custom resources that exist."""
    return [kv.value for kv in plane.store.keys.values() if isinstance(kv.value, CustomResource)]


def _as_dict(part: Any) -> dict[str, Any]:
    return dict(thaw(part)) if isinstance(part, Mapping) else {}


def _status_conditions(resource: CustomResource) -> list[dict[str, Any]]:
    listed = _as_dict(resource.status).get("conditions")
    return [each for each in listed if isinstance(each, dict)] if isinstance(listed, list) else []


def _is_phase_field(key: str, resource: CustomResource) -> bool:
    """Accept ``phase``, and ``clusterStatus`` of a RedisCluster, but not its ``backupStatus``."""
    stem = re.fullmatch(r"(\w+)(Phase|State|Status)", key)
    return stem[1].lower() in resource.custom_kind.lower() if stem else key in _PHASE_FIELDS


def classify_status_signals(resource: CustomResource) -> Iterator[tuple[str, bool | None]]:
    """Yield each condition and phase, and whether it is good, bad or (None) neither."""
    has_overall = any(
        each.get("type") in ("Ready", "Available") for each in _status_conditions(resource)
    )
    for each in _status_conditions(resource):
        name = str(each.get("type"))
        is_true = str(each.get("status")) == "True"
        reason = f" ({each['reason']})" if each.get("reason") else ""
        is_bad = is_true and _UNHEALTHY_CONDITION.fullmatch(name)
        is_part = not has_overall and _COMPONENT_READY_CONDITION.fullmatch(name)
        verdict = (
            is_true if _HEALTHY_CONDITION.fullmatch(name) or is_part else False if is_bad else None
        )
        yield f"{name}={each.get('status')}{reason}", verdict
    for key, value in _as_dict(resource.status).items():
        if _is_phase_field(key, resource) and isinstance(value, str):
            is_known = _HEALTHY_PHASE.fullmatch(value) or _UNHEALTHY_PHASE.fullmatch(value)
            yield f"{key}={value}", bool(_HEALTHY_PHASE.fullmatch(value)) if is_known else None
        elif key in ("ready", "readyReplicas", "availableReplicas") and isinstance(value, int):
            yield f"{key}={str(value).lower()}", bool(value)


def unhealthy_status_signals(resource: CustomResource, *, may_finish: bool = True) -> list[str]:
    """Return the statements that a resource does not work, unless it is not meant to run.

    A report of completion excuses them only for a resource that ``may_finish``.
    """
    spec = _as_dict(resource.spec)
    is_at_rest = is_paused_or_finished(resource) if may_finish else is_paused(resource)
    if is_at_rest or any(spec.get(each) == 0 for each in _SIZE_FIELDS):
        return []
    statements = dict(classify_status_signals(resource))
    if set(statements.values()) == {None}:  # beside Available=True, Progressing=True is normal
        return [words for words in statements if IN_PROGRESS_CONDITION.match(words)]
    return [words for words, is_good in statements.items() if is_good is False]


def is_ready(resource: CustomResource) -> bool:
    """Return whether the status says that the resource works, and nothing to the contrary."""
    return {is_good for _, is_good in classify_status_signals(resource)} - {None} == {True}


def is_paused_or_finished(resource: CustomResource) -> bool:
    """Return whether a resource says that it is paused, or is a task that has ended."""
    return is_paused(resource) or reports_completion(resource)


def reports_completion(resource: CustomResource) -> bool:
    """Return whether the status says that a task has ended, as that of a Job does."""
    status = _as_dict(resource.status)
    phases = [str(status.get(key)) for key in _PHASE_FIELDS]
    phases += (key for key, value in status.items() if value is True)
    return any(map(_TERMINAL_PHASE.fullmatch, phases)) or any(
        each.get("type") in ("Complete", "Completed", "Succeeded") and each.get("status") == "True"
        for each in _status_conditions(resource)
    )
