"""The dependent that a workload controller's request creates, its owner and its template."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.invariants.kube.oracle.ownership import WORKLOAD_KINDS
from wavetank.model.api.pod import Pod, PodTemplate
from wavetank.model.apiserver.requests import Create
from wavetank.model.client.observed import Asked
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


def find_metadata_differences(
    pod: Pod, template: PodTemplate, added_labels: Mapping[str, Any]
) -> list[str]:
    """Return the metadata fields in which a new pod differs from its template with these labels."""
    expected = evolve(template.metadata, labels=template.labels.update(added_labels))
    fields = ("labels", "annotations", "finalizers")
    return [each for each in fields if getattr(pod.metadata, each) != getattr(expected, each)]
