"""The fields and values of an object that the model's release lacks, or has behind a gate.

They are accepted in an object that a real API server has stored, and in a manifest if the stated
cluster has them. The object is then read without them, and each is listed in ``Manifests.unread``:
as ``UNAVAILABLE`` if it can change a result, and otherwise as ``EXCLUDED``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from difflib import get_close_matches

from attrs import evolve

from wavetank.invariants.plurals import join_first
from wavetank.manifests.data_paths import format_path, walk_values
from wavetank.manifests.documents import Document, digest_of
from wavetank.manifests.field_table import is_modelled
from wavetank.manifests.gated_fields import (
    describe_newer_default,
    disabled_field_error,
    is_gate_enabled,
)
from wavetank.manifests.located_yaml import LocatedValue
from wavetank.manifests.target_cluster import NEXT_RELEASE_HINT, TargetCluster, accepts_next_release
from wavetank.manifests.unread import UnreadInput, UnreadReason
from wavetank.model.api.causes import NOT_SUPPORTED, Cause, FeatureGateCause, UnknownFieldCause
from wavetank.model.api.devices import DRA_KINDS
from wavetank.model.api.next_release import NEW_SAFE_SYSCTLS, NEXT_RELEASE, NewField, new_fields
from wavetank.model.api.schema.openapi import struct_fields, struct_name_of
from wavetank.model.api.schema.tables import RELEASE
from wavetank.model.grouping import group_by

UNKNOWN_FIELD_FIX_HINT = "for an answer that ignores the field, remove it from the input"

MIN_TYPO_RATIO = 0.85
"""``defaultUser`` is less like ``defaultMode`` than this."""

_LIST_INDEX = re.compile(r"\[\d+]")
_TEMPLATE_PREFIX = re.compile(r"(spec\.(jobTemplate|template)\.)+")

_PLACEMENT_FIELD = re.compile(
    r"^spec\b.*\.(affinity|nodeAffinity|tolerations|taints|topologySpreadConstraints|selector"
    r"|schedulingGates|resourceClaims|resources)\."
    r"|^spec\.\w*(affinit|selector|tolera|taint|topolog|spread|schedul|placement|gang|preempt"
    r"|priorit|node|zone|resource|evict|disrupt)\w*$"
    r"|^(scheduling|allowedTopologies)\."
    r"|^(spec\.replicas|metadata\.(labels|namespace|ownerReferences))$"
    r"|^status\.(allocatable|capacity|phase|conditions(\.type|\.status)?)$",
    re.IGNORECASE,
)
"""Matches a field inside a scheduling constraint, one that is named like such a constraint, and
the others on which a placement depends."""

_PLACEMENT_KINDS = ("PodDisruptionBudget", "ResourceQuota", "LimitRange", *DRA_KINDS)
"""The kinds whose whole spec decides where pods run, or whether they may leave."""


def _struct_and_name(item: LocatedValue, path: str) -> tuple[str, str]:
    """Return the struct that holds a field of an object, or "" if it is unknown, and its name."""
    struct = struct_name_of(item.get("apiVersion"), item.get("kind")) or ""
    *parents, name = _LIST_INDEX.sub("", path).split(".")
    for parent in parents:
        if "/" not in struct or parent not in struct_fields(struct):
            return "", name
        struct = struct_fields(struct)[parent].type.removeprefix("[]").removeprefix("{}")
    return (struct if "/" in struct else ""), name


def find_new_field(item: LocatedValue, path: str) -> NewField | None:
    """Return what is known about a field of an object, if the next release adds it."""
    struct, name = _struct_and_name(item, path)
    return new_fields().get(f"{struct.rpartition('/')[2]}.{name}")


def is_in_stated_cluster(cause: Cause, item: LocatedValue) -> bool:
    """Return whether the stated cluster accepts what the model's release rejects."""
    if is_scale_to_zero(cause):
        return is_gate_enabled("HPAScaleToZero")
    known = isinstance(cause, UnknownFieldCause) and find_new_field(item, cause.field)
    if not known or not accepts_next_release():
        return False
    return not known.gate or is_gate_enabled(known.gate)


def with_release_or_gate(cause: Cause, item: LocatedValue) -> Cause:
    """Return an error that names the release or the gate with which the field is accepted."""
    if isinstance(cause, FeatureGateCause):
        return evolve(cause, message=cause.message + describe_newer_default(cause.gate))
    known = isinstance(cause, UnknownFieldCause) and find_new_field(item, cause.field)
    if not known:
        return cause
    if accepts_next_release():
        return disabled_field_error(cause.field, known.gate)
    needs = f"; it also needs the feature gate {known.gate}" if known.gate else ""
    return evolve(cause, message=f"unknown field; {NEXT_RELEASE_HINT}{needs}")


def is_scale_to_zero(cause: Cause) -> bool:
    """Return whether this is the error of an autoscaler with ``minReplicas: 0``."""
    return isinstance(cause, FeatureGateCause) and cause.gate == "HPAScaleToZero"


def may_be_in_another_cluster(cause: Cause) -> bool:
    """Return whether another release, or other feature gates, can explain an error."""
    return isinstance(cause, UnknownFieldCause | FeatureGateCause) or cause.reason == NOT_SUPPORTED


def may_be_typo(cause: Cause, item: LocatedValue) -> bool:
    """Return whether a slip in an edit can explain an error as well as another release can.

    A value is taken as new only if the schema lists the field's values, and none is like it.
    """
    if isinstance(cause, UnknownFieldCause | FeatureGateCause):
        return bool(_corrected_path(cause))
    struct, name = _struct_and_name(item, cause.field)
    field = struct_fields(struct).get(name) if struct else None
    known = [each.lower() for each in field.values] if field else []
    value = str(item.find(cause.field)[0].value)[:100].lower()
    return not known or bool(get_close_matches(value, known, 1, MIN_TYPO_RATIO))


def _corrected_path(cause: Cause) -> str:
    """Return the path of the field that an unknown one most likely misspells, or ""."""
    parent, dot, name = cause.field.rpartition(".")
    near = cause.near if isinstance(cause, UnknownFieldCause) else ()
    found = get_close_matches(name[:100], near, 1, MIN_TYPO_RATIO)
    return parent + dot + found[0] if found else ""


def may_affect_placement(kind: str, path: str) -> bool:
    """Return whether a field may decide where pods run, to judge by its place and its name."""
    name = _general_path(path)
    is_in_spec = kind in _PLACEMENT_KINDS and name.startswith("spec.")
    return is_in_spec or _PLACEMENT_FIELD.search(name) is not None


def _general_path(path: str) -> str:
    """Return a path that is the same in a pod and in a template, and for each item of a list."""
    return _TEMPLATE_PREFIX.sub("", _LIST_INDEX.sub("", path))


def note_newer_field(document: Document, cause: Cause) -> UnreadInput:
    """Return the record of a field or a value that was accepted in spite of this error."""
    if is_scale_to_zero(cause):
        return _note(document, cause.field, "0 is simulated as 1; the model does not scale to zero")
    kind = document.get("kind")
    is_value = cause.reason == NOT_SUPPORTED
    if known := find_new_field(document.item, cause.field):
        reason = f"new in Kubernetes {NEXT_RELEASE}"
        affects_placement = known.affects_placement
    else:
        lacks = (
            "has it behind a feature gate" if isinstance(cause, FeatureGateCause) else "lacks it"
        )
        reason = f"Kubernetes {RELEASE} {lacks}"
        paths = cause.field, _corrected_path(cause)
        affects_placement = any(may_affect_placement(kind, each) for each in paths)
    value = document.item.find(cause.field)[0].value
    if is_value:
        reason = f"its value is {str(value)[:60]!r}; {reason}"
    is_simulated = is_value and is_modelled(kind, _LIST_INDEX.sub("", cause.field))
    # An API server fills in the zero values of some fields, and these turn nothing on.
    if not value or not (affects_placement or is_simulated):
        return _note(document, cause.field, f"{reason}, and it is not simulated")
    note = _note(document, cause.field, f"{reason}, and it can change the result")
    return evolve(
        note.with_fix(UNKNOWN_FIELD_FIX_HINT),
        obstacle=UnreadReason.UNAVAILABLE,
        affects_placement=affects_placement,
    )


def _note(document: Document, path: str, reason: str) -> UnreadInput:
    name = _general_path(path)
    return UnreadInput(
        f"field {name} of {document.title}",
        reason,
        evolve(document.place, path=path, line=document.item.line_of(path)),
        is_invalid=True,
        digest=digest_of(document.title, name, document.item.find(path)[0].plain()),
        obstacle=UnreadReason.EXCLUDED,
        document=document,
        newer_field=name,
    )


def merge_field_notes(unread: Iterable[UnreadInput]) -> Iterator[UnreadInput]:
    """Yield the records, with one for all objects that have the same newer field."""
    groups = group_by(unread, lambda e: (e.newer_field, e.reason) if e.newer_field else id(e))
    for first, *others in groups.values():
        titles = dict.fromkeys(each.title for each in (first, *others))
        if others:
            digest = digest_of(*((each.title, each.digest) for each in (first, *others)))
            yield evolve(first, title=join_first(list(titles), 1), digest=digest)
        else:
            yield first


def allows_new_sysctls(documents: Iterable[Document]) -> bool:
    """Return whether the next release is stated, or a Node's kubelet has it.

    A kubelet is never newer than its API server. A dumped workload proves nothing, because Pod
    Security rejects only its pods.
    """
    nodes = (each for each in documents if each.kind == "Node")
    clusters = (TargetCluster(each.get("status.nodeInfo.kubeletVersion")) for each in nodes)
    return accepts_next_release() or any(e.accepted_release == NEXT_RELEASE for e in clusters)


def without_new_safe_sysctls(
    document: Document, others: Sequence[Document]
) -> tuple[Document, list[UnreadInput]]:
    """Remove the sysctls that only the model's Pod Security rejects, and return their records.

    They stay if the object's Namespace, among the ``others``, pins an earlier policy.
    """
    if not any(each in document.text for each in NEW_SAFE_SYSCTLS):
        return document, []
    for each in others:
        if each.kind == "Namespace" and each.name == document.namespace:
            labels = each.get("metadata.labels", {})
            pinned = str(labels.get("pod-security.kubernetes.io/enforce-version"))
            if re.fullmatch(r"v1\.\d\d?", pinned) and int(pinned[3:]) < int(NEXT_RELEASE[2:]):
                return document, []
    nodes = []
    notes = []
    for steps, value in walk_values(document.item.plain()):
        if steps[-3:-2] == ("sysctls",) and value in NEW_SAFE_SYSCTLS and document.is_built_in:
            path = format_path(steps[:-1])
            nodes.append(document.item.find(path)[0])
            reason = f"{value} is safe since Kubernetes {NEXT_RELEASE}, and is not simulated"
            notes.append(_note(document, path, reason))
    return Document(document.item.without(*nodes), document.place), notes
