"""Builds the finding for a workload whose pods the API server rejects, with the cause and field."""

from __future__ import annotations

from typing import Any

from attrs import evolve

from wavetank.checks.findings import ManifestFinding, SimilarObjects
from wavetank.invariants.operations.diagnosis import REJECTION_PREFIX, RejectionDetails
from wavetank.invariants.statements import (
    FailureReason,
    facts_of,
    generalize_field_path,
)
from wavetank.manifests.inventory.workloads import representative_pod
from wavetank.manifests.origins import pod_template_prefix
from wavetank.model.api.untyped_fields import nested_object

LIMIT_RANGE_ADVICE = (
    "set requests and limits that the LimitRange and the quota of the namespace allow"
)


def fix_for_rejection(message: str) -> str:
    """Return the fix for a rejection, by the reasons that are attached to its message."""
    is_about_limits = facts_of(message).reasons & {FailureReason.LIMITS, FailureReason.QUOTA}
    return LIMIT_RANGE_ADVICE if is_about_limits else "correct what the API server objects to"


def with_rejection_first(finding: ManifestFinding, owner: Any = None) -> ManifestFinding:
    """Return the finding of a simulation with the rejection first, and a fix for that rejection.

    ``owner`` is the workload whose pods are rejected.
    """
    rejection = next(
        (e for e in finding.story if isinstance(facts_of(e).details, RejectionDetails)), None
    )
    if rejection is None:
        return finding
    similar = [each for each in finding.story if isinstance(each, SimilarObjects)]
    kind, message, causes = facts_of(rejection).details
    lines = [f"{each.field}: {each.message}" for each in causes]
    fields = list(dict.fromkeys(each.field for each in causes))
    fix = fix_for_rejection(rejection)
    if volumes := _missing_volumes(owner):
        fix = f"add {', '.join(volumes)} to the pod's volumes, or remove the mounts"
    elif fields and not all(".resources" in each for each in fields):
        fix = f"correct {', '.join(fields)} in the pod template"
    rejected = "claims" if kind == "PersistentVolumeClaim" else "pods"
    why = "as invalid" if causes else f"and says: {message}"
    summary = f"the API server rejects the {rejected} of {finding.about} {why}"
    rejection_event = f"{REJECTION_PREFIX} a {kind}: {next(iter(lines), message)}"
    *earlier_events, last_event = finding.happened or (rejection_event,)
    return evolve(
        finding,
        story=(f"{summary}:", *lines, *similar) if causes else (summary, *similar),
        suggestion=fix,
        triggers=set(map(generalize_field_path, fields)) or finding.triggers,
        happened=(*earlier_events, rejection_event, last_event),
        field_path=_template_field_path(finding.about, fields[0]) if fields else "",
    )


def _missing_volumes(owner: Any) -> list[str]:
    """Return the volumes that the workload's containers mount, and that it does not define."""
    if (pod := representative_pod(owner)) is None:
        return []
    claims = (
        nested_object(each, "metadata")
        for each in getattr(owner.spec, "volume_claim_templates", ())
    )
    defined = {each.get("name") for each in (*claims, *(pod.spec.rest.get("volumes") or ()))}
    mounted = (
        each["name"]
        for container in (*pod.spec.containers, *pod.spec.init_containers)
        for field in ("volumeMounts", "volumeDevices")
        for each in container.rest.get(field) or ()
    )
    return [name for name in dict.fromkeys(mounted) if name not in defined]


def _template_field_path(owner: str, field: str) -> str:
    """Return the path in the workload's manifest from which this field of its pods comes."""
    if owner.startswith("StatefulSet ") and field.startswith("spec.volumes["):
        field = "spec.volumes"  # the controller puts the volumes of its claims first
    if field in ("metadata.name", "spec.hostname"):
        return "metadata.name"
    if owner.startswith("StatefulSet ") and field == "spec.subdomain":
        return "spec.serviceName"
    return pod_template_prefix(owner.partition(" ")[0]) + field
