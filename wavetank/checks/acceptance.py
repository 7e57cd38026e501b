"""Accepts findings by ``--accept``, by the configuration file, or by an annotation."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase

from attrs import evolve, frozen

from wavetank.checks.finding_types import all_finding_types
from wavetank.checks.findings import ManifestFinding, SimilarObjects, describe_similar_objects
from wavetank.checks.locations import ObjectIndex, format_location, object_index
from wavetank.checks.runner import CheckResult
from wavetank.core.support.errors import did_you_mean, truncate_name
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.workloads import kind_and_key_of, representative_pod

ACCEPT_ANNOTATION = "wavetank.dev/accept"
"""A comma-separated list of the ids of findings that are accepted for this object."""


@frozen
class Acceptance:
    """Accepts the findings with one id.

    - ``object``: a pattern such as ``Service prod/vault-*``, or "" for all objects.
    - ``origin``: where the user wrote it, for messages.
    """

    id: str
    object: str = ""
    origin: str = ""

    @classmethod
    def parse(cls, text: str, origin: str = "") -> Acceptance:
        """Parse ``ID`` or ``ID=OBJECT``."""
        name, _, pattern = text.partition("=")
        return cls(name.strip(), pattern.strip(), origin)

    def covers(self, finding: ManifestFinding, name: str) -> bool:
        """Return whether it accepts this type of finding for the object with this kind and key."""
        return (not self.object or fnmatchcase(name, self.object)) and finding.type.is_called(
            self.id
        )


def annotated_acceptances(manifests: Manifests) -> Iterator[Acceptance]:
    """Yield the acceptances in the annotations of objects and of their pod templates."""
    annotated = [
        (kind_and_key_of(obj), place, each.metadata.annotations.get(ACCEPT_ANNOTATION, ""))
        for obj, place in zip(manifests.objects, manifests.places, strict=True)
        for each in (obj, representative_pod(obj))
        if each is not None
    ]
    annotated += [
        (each.title, each.place, each.get("metadata.annotations", {}).get(ACCEPT_ANNOTATION, ""))
        for each in manifests.resources
    ]
    for title, place, names in annotated:
        for name in filter(None, map(str.strip, str(names).split(","))):
            yield Acceptance(name, title, format_location(place))


def accept_findings(checked: CheckResult, acceptances: Sequence[Acceptance]) -> CheckResult:
    """Move the accepted findings from ``causes`` to ``accepted``.

    A finding that stands for several objects is accepted only if it is for each. An undecided
    result cannot be accepted.
    """
    if not acceptances:
        return checked
    index = object_index(checked.manifests)
    kept: list[ManifestFinding] = []
    accepted = list(checked.accepted)
    for finding in checked.causes:
        first = index.subject_name(finding)
        left = [
            name
            for name in (first, *finding.others)
            if finding.undecided or not _is_accepted(finding, name, acceptances, index)
        ]
        if left:
            kept.append(_without_accepted_objects(finding, left, first))
        else:
            accepted.append(finding)
    return evolve(checked, causes=tuple(kept), accepted=tuple(accepted))


def _is_accepted(
    finding: ManifestFinding, name: str, acceptances: Sequence[Acceptance], index: ObjectIndex
) -> bool:
    """Return whether the finding is accepted for the object, or for all workloads it selects."""

    def is_covered(title: str) -> bool:
        return any(each.covers(finding, title) for each in acceptances)

    obj = index.named(name)
    behind = [kind_and_key_of(each) for each in index.workloads_behind(obj)]
    titles = (name,) if obj is None else (name, kind_and_key_of(obj))
    return any(map(is_covered, titles)) or (bool(behind) and all(map(is_covered, behind)))


def _without_accepted_objects(
    finding: ManifestFinding, left: Sequence[str], first: str
) -> ManifestFinding:
    """Return the finding without the similar objects for which it is accepted."""
    if len(left) > len(finding.others):
        return finding
    story = [line for line in finding.story if not isinstance(line, SimilarObjects)]
    if left[0] != first:
        story.append(f"this is accepted for {first}, but not for {left[0]}")
        finding = evolve(finding, about=left[0])
    return evolve(finding, story=(*story, *describe_similar_objects(left[1:])))


def describe_unknown_ids(
    acceptances: Sequence[Acceptance], findings: Sequence[ManifestFinding]
) -> Iterator[str]:
    """Yield a message for each acceptance whose id no type of finding has."""
    types = {*all_finding_types(), *(finding.type for finding in findings)}
    for each in acceptances:
        if not any(kind.is_called(each.id) for kind in types):
            hint = did_you_mean(each.id, sorted(kind.id for kind in types))
            yield f"{each.origin}: no finding has the id {truncate_name(each.id)!r}{hint}"
