"""The hand-wired lists of checks of earlier releases, from the modules in ``checks/rules/``."""

from __future__ import annotations

from collections.abc import Iterator

from attrs import evolve

from wavetank.checks.findings import ManifestFinding
from wavetank.checks.rules import containers, declared, misconfigurations, missing_pods, rollouts
from wavetank.checks.shortages import restate_reasons
from wavetank.manifests import Manifests

REPLACEMENTS = {"": "wavetank.checks.rules:declared"}

FINDING_TYPES = tuple(each for each in declared("FINDING_TYPES") if each.name)
STATIC_CHECKS = declared("STATIC_CHECKS")


def suspect_misconfigurations(manifests: Manifests) -> Iterator[ManifestFinding]:
    """Yield the suspected findings of the four modules that this function combined."""
    for module in (containers, missing_pods, rollouts, misconfigurations):
        for suspect in module.CONFIRMED_CHECKS:
            yield from suspect(manifests)


def explain_shortage(finding: ManifestFinding) -> ManifestFinding:
    """Return the finding with the solver's constraints restated, as the checks now yield it."""
    return evolve(finding, story=restate_reasons(finding.story))
