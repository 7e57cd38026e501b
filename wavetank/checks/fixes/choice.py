"""Chooses among the candidate fixes of a finding by their effects."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from attrs import evolve

from wavetank.checks.findings import Fix, ManifestFinding
from wavetank.checks.fixes.verification import FixEffect, FixTrial


def with_best_fix(
    finding: ManifestFinding, fixes: Iterable[Fix], attempt: Callable[[Fix], FixTrial]
) -> ManifestFinding:
    """Return the finding with the first fix that no trial refutes, or else with why none works."""
    refuted = []
    for fix in fixes:
        trial = attempt(fix) if fix.edits else FixTrial(FixEffect.UNKNOWN)
        if trial.effect is FixEffect.UNKNOWN and fix.edits and fix.cause:
            return finding  # only a trial tells which of several causes it is
        if trial.effect in (FixEffect.WORKS, FixEffect.UNKNOWN):
            return evolve(
                finding,
                story=(*finding.story, *filter(None, [fix.cause])),
                suggestion=fix.text,
                remedies=fix.remedies,
                verified=fix.edits if trial.effect is FixEffect.WORKS else (),
            )
        refuted.append((fix, trial.caused))
    if not refuted:
        return finding
    fix, caused = refuted[-1]
    tried = " and ".join(dict.fromkeys(map(str, fix.edits)))
    if caused is None:
        text = f"replay the trace to find a further cause: {tried} was tried, and is not enough"
        return evolve(finding, suggestion=text, remedies=())
    text = f"none is safe: {tried} was tried, and gives another finding: {caused.type.headline}"
    return evolve(finding, suggestion=text, remedies=())
