"""Reports the manifest parser's warnings, such as duplicate keys, at their own lines."""

from __future__ import annotations

import re
from collections.abc import Iterator

from attrs import evolve

from wavetank.checks.call_graph import merge_similar_findings
from wavetank.checks.finding_types import FindingType
from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.workloads import kind_and_key_of
from wavetank.manifests.located_yaml import SourceLocation

UNCHECKED_PATTERN = FindingType("pattern-not-understood", "Value is not checked against a pattern")
FEATURE_GATE_ASSUMED = FindingType("feature-gate-assumed", "Field needs a feature gate")

DEFAULT_WARNING_FIXES = {
    UNCHECKED_PATTERN.id: "check the value with kubectl apply --dry-run=server",
    FEATURE_GATE_ASSUMED.id: "enable the feature gate in the cluster, or remove the field",
}
"""The fixes of the warnings that have none of their own."""


def check_reader_warnings(manifests: Manifests) -> Iterator[ManifestFinding]:
    """Yield a finding for each warning, about the object that contains its line.

    A chart's helper repeats its mistake in every object, so each release gets one of each type.
    """
    return merge_similar_findings(_findings_from_warnings(manifests))


def _findings_from_warnings(manifests: Manifests) -> Iterator[tuple[object, ManifestFinding]]:
    """Yield a finding for each warning, with the key by which similar ones are merged."""
    if not manifests.warnings:
        return
    documents: dict[tuple[str, int], list[tuple[SourceLocation, str]]] = {}
    titled = (
        *((each.place, each.title) for each in manifests.resources),
        *zip(manifests.places, map(kind_and_key_of, manifests.objects), strict=False),
    )
    for place, title in titled:
        documents.setdefault((place.file, place.document), []).append((place, title))
    for warning in dict.fromkeys(manifests.warnings):
        place = warning.place
        neighbours = documents.get((place.file, place.document), ())
        # The warning belongs to the last object of its document that starts at or before its line.
        above = (each for each in neighbours if each[0].line <= place.line)
        owner, title = max(above, key=lambda each: each[0].line, default=(place, ""))
        finding = ManifestFinding(
            warning.id,
            (": ".join(filter(None, (title, place.path, warning.message))),),
            warning.fix or DEFAULT_WARNING_FIXES.get(warning.id, ""),
            Severity.NOTE if warning.id == UNCHECKED_PATTERN.id else Severity.WARNING,
            subject=re.sub(r"\[\d+]", "", place.path),
            triggers=filter(None, [warning.key]),
            about=title,
            place=evolve(place, template=owner.template),
        )
        is_rendered = owner.release.startswith(("chart ", "HelmRelease ", "Application "))
        yield owner.release if is_rendered else warning, finding


FINDING_TYPES = (
    FindingType("duplicate-key", "Field is set twice"),
    FindingType("merge-overrides-key", "Merge key replaces a field"),
    FindingType("boolean-key", "Field name is read as a boolean"),
    UNCHECKED_PATTERN,
    FEATURE_GATE_ASSUMED,
)
STATIC_CHECKS = (check_reader_warnings,)
