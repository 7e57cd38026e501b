"""The dependents that a workload controller creates, adopts and releases, as its cache shows."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.invariants.kube.oracle.ownership import WORKLOAD_KINDS, may_own, owner_selects
from wavetank.invariants.selection import selector_matches
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod, PodTemplate
from wavetank.model.apiserver.requests import Create
from wavetank.model.client.index import ORPHAN_INDEX_KEY
from wavetank.model.client.observed import Asked
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve


def created_dependent(seen: Asked) -> tuple[Any, Any] | None:
    """Return (owner, new object) if a workload controller is creating a dependent, else None."""
    kinds = WORKLOAD_KINDS.get(str(seen.process).partition("#")[0])
    if kinds is None or not isinstance(seen.request, Create):
        return None
    owner_kind, dependent_kind = kinds
    obj: Any = seen.request.obj
    owner = seen.view.get(owner_kind, str(seen.key)) if isinstance(obj, dependent_kind) else None
    return None if owner is None else (owner, obj)


def due_ownership_changes(view: View, owner: Any, kind: Any) -> Iterator[tuple[Any, str]]:
    """Yield each cached object of this kind that the owner must ``release`` or ``adopt``."""
    if is_deleting(owner):
        return
    for obj in view.managed_by(kind, owner.metadata.uid):
        if not (selector_matches(owner.spec.selector, obj.metadata.labels) and may_own(owner, obj)):
            yield obj, "release"
    for obj in view.managed_by(kind, ORPHAN_INDEX_KEY):
        if owner_selects(owner, obj) and may_own(owner, obj) and not is_deleting(obj):
            yield obj, "adopt"


def find_metadata_differences(
    pod: Pod, template: PodTemplate, added_labels: Mapping[str, Any]
) -> list[str]:
    """Return the metadata fields in which a new pod differs from its template with these labels."""
    expected = evolve(template.metadata, labels=template.labels.update(added_labels))
    fields = ("labels", "annotations", "finalizers")
    return [each for each in fields if getattr(pod.metadata, each) != getattr(expected, each)]
