"""Builds the finding for a workload whose pods the API server rejects, with the cause and field."""

from __future__ import annotations

import re

from attrs import evolve

from wavetank.checks.findings import ManifestFinding, SimilarObjects
from wavetank.invariants.operations.diagnosis import REJECTION_PREFIX

WITHIN_LIMITS = "set requests and limits that the LimitRange and the quota of the namespace allow"

_INVALID = re.compile(r"Pod \S+ is invalid: (.+)", re.DOTALL)
_NEXT_CAUSE = re.compile(r"; (?=(?:spec|metadata)\.\S+: )")
_NO_VOLUME = re.compile(r"the pod has no volume '(.+)'")
_LIMITS = re.compile(r"LimitRange|usage per|limit to request|\.resources\b|\blimits?\b")


def advise_on_rejection(message: str) -> str:
    """Return the fix for a rejection. Limits are mentioned only if the API server names them."""
    return WITHIN_LIMITS if _LIMITS.search(message) else "correct what the API server objects to"


def explain_rejection(finding: ManifestFinding) -> ManifestFinding:
    """Return the finding of a simulation with the rejection first, and a fix for that rejection."""
    line = next((each for each in finding.story if each.startswith(REJECTION_PREFIX)), None)
    if line is None:
        return finding
    similar = [each for each in finding.story if isinstance(each, SimilarObjects)]
    kind, _, message = line.removeprefix(f"{REJECTION_PREFIX} a ").partition(": ")
    invalid = _INVALID.fullmatch(message)
    causes = _NEXT_CAUSE.split(invalid[1]) if invalid else [message]
    fields = [each.partition(": ")[0] for each in causes] if invalid else []
    volumes = list(dict.fromkeys(name for each in causes for name in _NO_VOLUME.findall(each)))
    fix = advise_on_rejection(message)
    if volumes:
        fix = f"add {', '.join(volumes)} to the pod's volumes, or remove the mounts"
    elif fields and not all(".resources" in each for each in fields):
        fix = f"correct {', '.join(dict.fromkeys(fields))} in the pod template"
    what = "claims" if kind == "PersistentVolumeClaim" else "pods"
    why = "as invalid" if invalid else f"and says: {message}"
    first = f"the API server rejects the {what} of {finding.about} {why}"
    step = f"{REJECTION_PREFIX} a {kind}: {causes[0]}"
    *before, last = finding.happened or (step,)
    is_shown = any(REJECTION_PREFIX in each for each in (*before, last))
    return evolve(
        finding,
        story=(f"{first}:", *causes, *similar) if invalid else (first, *similar),
        suggestion=fix,
        happened=finding.happened if is_shown else (*before, step, last),
        field_path=_template_path(finding.about, fields[0]) if fields else "",
    )


def _template_path(owner: str, field: str) -> str:
    """Return the path in the workload's manifest from which this field of its pods comes."""
    if owner.startswith("StatefulSet ") and field.startswith("spec.volumes["):
        field = "spec.volumes"  # the controller puts the volumes of its claims first
    if field in ("metadata.name", "spec.hostname"):
        return "metadata.name"
    if owner.startswith("StatefulSet ") and field == "spec.subdomain":
        return "spec.serviceName"
    prefixes = {"Pod": "", "CronJob": "spec.jobTemplate.spec.template."}
    return prefixes.get(owner.partition(" ")[0], "spec.template.") + field
