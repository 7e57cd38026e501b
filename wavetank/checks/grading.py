"""Makes a finding a note if it rests on an assumption that nothing corroborates.

A rule gives the severity that holds if its assumptions do, and lists those about the cluster and
the programs. Those about the input are derived here, from the objects that the finding involves.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from attrs import evolve

from wavetank.checks.assumptions import ABOUT_CLUSTER, Assumption
from wavetank.checks.findings import ManifestFinding, Severity
from wavetank.checks.locations import object_index
from wavetank.checks.object_dependencies import AMBIENT_KINDS
from wavetank.checks.severities import lower_if_routine
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.generated_secrets import generated_secrets
from wavetank.manifests.inventory.missing_objects import (
    find_counterpart,
    find_unlisted_file,
    is_own_part,
    namesakes_of,
)
from wavetank.manifests.inventory.out_of_band_changes import (
    has_unread_values,
    is_named_by_tool,
    may_be_added_at_admission,
)
from wavetank.manifests.inventory.suppliers import find_declaration, find_supplier, find_unread_part
from wavetank.manifests.inventory.workloads import kind_and_key_of, selected_workloads, split_title
from wavetank.manifests.read import Extent
from wavetank.manifests.releases import releases_of

_GRANTED = {*Assumption} - {Assumption.UNREAD, Assumption.NAMESPACE, Assumption.LEASE_LOCK}

CORROBORATED = {
    Extent.PARTIAL: set[Assumption](),
    Extent.WHOLE: _GRANTED,
    Extent.RELEASE: _GRANTED - ABOUT_CLUSTER,
    Extent.CHANGE: {*Assumption},
}
"""What is granted for each type of input. For the others, the input itself gives cause to doubt."""

_POLICY_TYPES = ("network-policy-blocks-call", "network-policy-blocks-dns", "service-unreachable")
_ADMISSION_TYPES = ("quota-rejects-pods", "quota-rejects-objects", "pods-rejected")

RESOLVED_BY = {
    **dict.fromkeys(_POLICY_TYPES, ("NetworkPolicy",)),
    "quota-rejects-pods": ("LimitRange",),
    "hpa-metric-unavailable": ("LimitRange",),
    "pdb-blocks-drain": ("HorizontalPodAutoscaler",),
    "rbac-missing-permission": ("RoleBinding", "ClusterRoleBinding"),
    "reference-grant-missing": ("ReferenceGrant",),
    "drain-outage": ("PodDisruptionBudget",),
}
"""By type of finding, the kinds of which one more object, of any name, can resolve it."""

_RESOLVING_FIELD = {
    **dict.fromkeys(("pods-rejected", "container-refused"), ("securityContext",)),
    **dict.fromkeys(("hpa-metric-unavailable", "quota-rejects-pods"), ("requests",)),
}
"""By type of finding, the pod field through which an admission policy can resolve it."""

_RIVALRY = ("selector-overlap", "pdb-overlap", "hpa-overlap", "host-port-conflict")
"""The types that two alternative files of one directory would cause."""

INTERFERENCE = (
    *("service-selects-wrong-pods", "pdb-selects-job-pods", "install-waits-for-hook"),
    *_RIVALRY,
    *_POLICY_TYPES,
    *_ADMISSION_TYPES,
)
"""The types in which objects get in each other's way, and which vanish if they never meet."""


def grade(finding: ManifestFinding, manifests: Manifests) -> ManifestFinding:
    """Return the finding as it is, or as a note that names what it assumes.

    Such a note is not reproduced, since an experiment would only repeat the assumption.
    """
    if finding.doubts or finding.undecided:
        return finding
    if finding.missing:
        finding = _with_origin(finding, manifests)
    if finding.supplier:
        kind, _, name = split_title(finding.missing)
        what = f"{finding.missing}, which" if name else f"a {kind} that"
        line = f"{finding.about} needs {what} is not in the input; {finding.supplier} may supply it"
        finding = evolve(finding, suggestion="make sure that the cluster has it")
        return _as_note(finding, line, Assumption.COMPLETE)
    if lower_if_routine(finding, manifests).weight is Severity.NOTE:
        return finding
    assumed = dict.fromkeys((*_about_input(finding, manifests), *finding.assumes))
    if doubts := [each for each in assumed if each not in CORROBORATED[manifests.extent]]:
        return _as_note(finding, f"assuming that {doubts[0].value}, {finding.story[0]}", *doubts)
    return finding


def _as_note(finding: ManifestFinding, line: str, *doubts: Assumption) -> ManifestFinding:
    story = (line, *finding.story[1:])
    return evolve(finding, story=story, weight=Severity.NOTE, experiment=None, doubts=doubts)


def _with_origin(finding: ManifestFinding, manifests: Manifests) -> ManifestFinding:
    """Add what may supply the missing object, or what was meant: the strongest evidence counts."""
    wanted = manifests, finding.missing, finding.about
    if finding.meant:
        is_new = manifests.extent is Extent.CHANGE
        if is_new:
            return finding
        return evolve(finding, supplier=find_declaration(*wanted) or find_unread_part(*wanted))
    if file := find_unlisted_file(*wanted):
        return evolve(
            finding,
            story=(*finding.story, f"{file} defines it, but no kustomization lists that file"),
            suggestion=f"add {Path(file).name} to the resources of its kustomization",
            meant=finding.missing,
            supplier=find_declaration(*wanted),
        )
    meant = find_counterpart(*wanted)
    supplier = find_supplier(*wanted, by_name=bool(meant))
    return evolve(finding, supplier=supplier, meant="" if supplier else meant)


def _about_input(finding: ManifestFinding, manifests: Manifests) -> Iterator[Assumption]:
    releases, kind = releases_of(manifests), finding.type.id
    resource = manifests.resource_for(finding.about)
    if (resource.title if resource else finding.about) in manifests.unapplied:
        yield Assumption.APPLIED
    if has_unread_values(manifests, finding.about):
        yield Assumption.DEFAULT_VALUES
    if finding.missing:
        others = (*namesakes_of(manifests, finding.missing), *filter(None, (finding.meant,)))
        apart = [e for e in others if split_title(e)[1] != split_title(finding.missing)[1]]
        floating = [e for e in (finding.about, *apart) if apart and releases.is_floating(e)]
        if floating and (
            manifests.extent is Extent.PARTIAL or any(map(releases.is_undeployed, floating))
        ):
            yield Assumption.NAMESPACE
        is_expected = finding.meant or is_own_part(manifests, finding.missing, finding.about)
        if not is_expected or is_named_by_tool(manifests, finding.missing):
            yield Assumption.COMPLETE
    if any(_is_unread(manifests, each, finding) for each in RESOLVED_BY.get(kind, ())):
        yield Assumption.UNREAD
    if _may_never_meet(finding, manifests):
        yield Assumption.TOGETHER
    remedies = (*RESOLVED_BY.get(kind, ()), *_RESOLVING_FIELD.get(kind, ()))
    if any(may_be_added_at_admission(manifests, each) for each in remedies):
        yield Assumption.NO_MUTATION
    if kind in ("drain-outage", "node-loss-outage") and _is_by_chance(finding, manifests):
        yield Assumption.PLACEMENT
    if finding.about_nodes and any(not e.status.allocatable for e in manifests.of_kind("Node")):
        yield Assumption.NODES  # such a Node only sets labels or taints


def _is_by_chance(finding: ManifestFinding, manifests: Manifests) -> bool:
    """Return whether a Service's pods are of several workloads that met on a generated node."""
    service = object_index(manifests).named(finding.about)
    if service is None or service.kind != "Service" or manifests.of_kind("Node"):
        return False
    return sum("Job" not in each.kind for each in selected_workloads(manifests, service)) > 1


def _is_unread(manifests: Manifests, kind: str, finding: ManifestFinding) -> bool:
    """Return whether the namespace has an object of this kind that is invalid or checked apart."""
    about, namespace = finding.about, split_title(finding.about)[1]
    if any(split_title(e.title)[:2] in ((kind, namespace), (kind, "")) for e in manifests.unread):
        return True
    if kind == "NetworkPolicy" and any(
        each.namespace == namespace and not each.is_invalid for each in manifests.unread
    ):
        return True
    own = set(map(kind_and_key_of, manifests.of_kind(kind)))
    others = [e for e in manifests.elsewhere.keys() - own if e.startswith(f"{kind} {namespace}/")]
    if kind == "HorizontalPodAutoscaler" and finding.mentions:  # it is named after its target
        words = {word for each in finding.mentions for word in split_title(each)[2].split("-")}
        others = [each for each in others if words & {*split_title(each)[2].split("-")}]
    return bool(others) and not releases_of(manifests).is_floating(about)


def _may_never_meet(finding: ManifestFinding, manifests: Manifests) -> bool:
    """Return whether it involves parts of the input that nothing shows to go together."""
    releases, objects = releases_of(manifests), [*getattr(finding.experiment, "objects", ())]
    if finding.type.id in _ADMISSION_TYPES:
        limits = (*manifests.of_kind("ResourceQuota"), *manifests.of_kind("LimitRange"))
        objects += (e for e in limits if e.metadata.namespace == split_title(finding.about)[1])
    if finding.type.id not in INTERFERENCE:  # a loose file need not be meant for what is deployed
        secrets = generated_secrets(manifests)
        used = [each for each in objects if each.kind not in AMBIENT_KINDS]
        used += (e.source for o in objects for e in secrets.get(kind_and_key_of(o), ()))
        is_loose = releases.place_of(finding.about) and not releases.of(finding.about)
        return bool(is_loose) and any(map(releases.is_deployed, used))
    involved = (finding.about, finding.subject, *finding.mentions, *objects)
    if len({releases.is_deployed(each) for each in involved if releases.place_of(each)}) > 1:
        return True
    is_global = finding.type.id in ("host-port-conflict", "install-waits-for-hook")
    places = (
        releases.place_of(each)
        for each in involved
        if releases.is_floating(each) or (is_global and not releases.is_deployed(each))
    )
    units = {
        each.release or (each.file if finding.type.id in _RIVALRY else Path(each.file).parent)
        for each in filter(None, places)
    }
    return len(units) > 1
