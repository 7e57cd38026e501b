"""Restates findings for custom resources: with their names, their fields and their controllers."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from attrs import evolve

from wavetank.checks.findings import ManifestFinding, Severity, reword_story
from wavetank.invariants.feasibility.problem import format_object_name
from wavetank.manifests import Manifests
from wavetank.manifests.resource import StandIn
from wavetank.manifests.unmodelled_kinds import NODE_POOL


def restate_for_custom_kinds(
    findings: Iterable[ManifestFinding], manifests: Manifests
) -> Iterator[ManifestFinding]:
    """Yield the findings with each stand-in replaced by its custom resource.

    With a Karpenter NodePool, an error that more nodes may resolve becomes a warning.
    """
    pools = [each.name for each in manifests.resources if each.qualified_kind == NODE_POOL]
    for finding in findings:
        for stand_in in manifests.stand_ins:
            finding = _with_terms(finding, stand_in, manifests)
        for stand_in in manifests.stand_ins:
            finding = _renamed(finding, stand_in)
        if pools and finding.about_nodes and finding.weight in (Severity.WRONG, Severity.UNDECIDED):
            remark = f"NodePool {pools[0]} may add nodes; `wavetank whatif` simulates that"
            finding = evolve(finding, story=(*finding.story, remark), weight=Severity.WARNING)
        yield finding


def _mention(kind: str, namespace: str, name: str) -> re.Pattern[str]:
    return re.compile(rf"\b{kind} ({re.escape(namespace)}/)?{re.escape(name)}(?![\w/-]|\.\w)")


def _with_terms(
    finding: ManifestFinding, stand_in: StandIn, manifests: Manifests
) -> ManifestFinding:
    """Replace the adapter's terms, if the finding concerns the stand-in or what it scales."""
    namespace = stand_in.resource.namespace
    concerned = [(stand_in.kind, stand_in.name)] + [
        (each.spec.scale_target_ref.kind, each.spec.scale_target_ref.name)
        for each in manifests.of_kind(stand_in.kind)
        if each.kind == "HorizontalPodAutoscaler"
        and (each.metadata.namespace, each.metadata.name) == (namespace, stand_in.name)
    ]
    involved = (finding.about, *finding.mentions)
    if not any(f"{kind} {namespace}/{name}" in involved for kind, name in concerned):
        return finding

    def reworded(line: str) -> str:
        for old, new in stand_in.terms:
            line = new.join(re.split(rf"(?<!\w){re.escape(old)}(?!\w)", line))
        return line

    return evolve(
        finding,
        story=reword_story(finding.story, reworded),
        suggestion=reworded(finding.suggestion),
        field_path=reworded(finding.field_path),
    )


def _renamed(finding: ManifestFinding, stand_in: StandIn) -> ManifestFinding:
    resource = stand_in.resource
    mention = _mention(stand_in.kind, resource.namespace, stand_in.name)
    short = format_object_name(resource.kind, "default", resource.name)
    is_near = resource.namespace == "default" or f" {resource.namespace}/" in finding.about

    def renamed(line: str) -> str:
        return mention.sub(lambda m: resource.title if m[1] else short if is_near else m[0], line)

    return evolve(
        finding,
        story=reword_story(finding.story, renamed),
        suggestion=renamed(finding.suggestion),
        happened=tuple(map(renamed, finding.happened)),
        about=resource.title if finding.about == stand_in.title else finding.about,
    )
