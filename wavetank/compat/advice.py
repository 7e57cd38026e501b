"""The advice of release 3644b9e3, which went by the words of a message instead of its facts."""

from __future__ import annotations

import re

from attrs import evolve

from wavetank.checks.findings import ManifestFinding
from wavetank.checks.rejected_pods import fix_for_rejection, with_rejection_first
from wavetank.checks.whatif.problems import ADVICE_BY_REASON, DEFAULT_ADVICE
from wavetank.invariants.operations.diagnosis import REJECTION_PREFIX, RejectionDetails
from wavetank.invariants.statements import FailureReason, attach_facts
from wavetank.model.api.causes import INVALID, Cause

REPLACEMENTS = {
    "ADVICE": "wavetank.checks.whatif.problems:ADVICE_BY_REASON",
    "advise_on_rejection": "wavetank.checks.rejected_pods:fix_for_rejection",
    "explain_rejection": "wavetank.checks.rejected_pods:with_rejection_first",
}

_PHRASES = {
    "podsecurity": FailureReason.POD_SECURITY,
    "exceeded quota": FailureReason.QUOTA_EXCEEDED,
    "failed quota": FailureReason.QUOTA_UNSPECIFIED,
    **dict.fromkeys(("usage per", "ratio per", ".resources."), FailureReason.LIMITS),
    "limits of nodepool": FailureReason.POOL_LIMIT,
    "cannot be created": FailureReason.REJECTED,
    "topology spread": FailureReason.SPREAD,
    "anti-affinity": FailureReason.ANTI_AFFINITY,
    "max volume count": FailureReason.ATTACH_LIMIT,
    "volume": FailureReason.VOLUME_INACCESSIBLE,
    "insufficient": FailureReason.NO_CAPACITY,
    "orderedready": FailureReason.ORDERED_READY,
}

ADVICE = (
    *((phrase, dict(ADVICE_BY_REASON)[reason]) for phrase, reason in _PHRASES.items()),
    ("", DEFAULT_ADVICE),
)
"""The advice for a pending pod, by the first of these phrases that its reason contains."""

_LIMITS = re.compile(r"LimitRange|usage per|limit to request|\.resources\b|\blimits?\b")


def _reason_in(message: str) -> FailureReason | None:
    return FailureReason.LIMITS if _LIMITS.search(message) else None


def advise_on_rejection(message: str) -> str:
    """Return the fix for a rejection. Limits are mentioned only if the API server names them."""
    return fix_for_rejection(attach_facts(message, _reason_in(message)))


def explain_rejection(finding: ManifestFinding) -> ManifestFinding:
    """Return the finding with the rejection in its story first, and a fix for that rejection."""
    line = next((each for each in finding.story if each.startswith(REJECTION_PREFIX)), None)
    if line is None:
        return finding
    kind, _, message = line.removeprefix(f"{REJECTION_PREFIX} a ").partition(": ")
    invalid = re.fullmatch(r"(?s)Pod \S+ is invalid: (.+)", message)
    parts = re.split(r"; (?=(?:spec|metadata)\.\S+: )", invalid[1]) if invalid else []
    causes = tuple(Cause(at, INVALID, why) for at, _, why in (e.partition(": ") for e in parts))
    stated = attach_facts(
        line, _reason_in(message), details=RejectionDetails(kind, message, causes)
    )
    found = with_rejection_first(evolve(finding, story=(stated, *finding.story)))
    if volumes := ", ".join(dict.fromkeys(re.findall(r"the pod has no volume '(.+?)'", message))):
        fix = f"add {volumes} to the pod's volumes, or remove the mounts"
        found = evolve(found, suggestion=fix)
    if not finding.happened or any(REJECTION_PREFIX in each for each in finding.happened):
        return evolve(found, happened=finding.happened)
    return found
