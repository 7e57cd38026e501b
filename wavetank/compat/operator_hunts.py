"""Parts of operator hunts that only programs of earlier releases use."""

from __future__ import annotations

from typing import Any

from attrs import field, frozen

from wavetank.model.api.custom_resources import CustomResource, CustomResourceDefinition
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.json_data import create_merge_patch
from wavetank.programs.operators.status import IN_PROGRESS_CONDITION, classify_status_signals
from wavetank.programs.operators.user_operations import GeneratedUser, Operations
from wavetank.programs.serve.discovery import served_kinds

REPLACEMENTS = {
    "": "wavetank.programs.operators.user_operations:GeneratedUser",
    "collection_paths": "wavetank.programs.operators.user_operations:collection_path_of",
    "merge_patch_to": "wavetank.model.json_data:create_merge_patch",
    "reports_progress": "wavetank.programs.operators.status:classify_status_signals",
    "UndecidedEdit": "wavetank.programs.operators.field_coverage:UntestedField",
}


@frozen
class UndecidedEdit:
    """An edit of some ``samples`` that is not applied, perhaps on purpose."""

    id: str
    samples: tuple[str, ...]
    description: str
    behaviour: str = field(default="", kw_only=True)


def reports_progress(resource: CustomResource) -> bool:
    """Return whether a standard condition says that the operator is still applying the spec."""
    return any(IN_PROGRESS_CONDITION.match(each) for each, _ in classify_status_signals(resource))


def collection_paths(config: KubeConfig) -> dict[str, str]:
    """Return each custom kind's collection path, with ``{namespace}`` in it if namespaced."""
    paths = {}
    for row in served_kinds(e for e in config.objects if isinstance(e, CustomResourceDefinition)):
        scope = "/namespaces/{namespace}" if row.namespaced else ""
        paths[row.name] = f"/apis/{row.api_version}{scope}/{row.plural}"
    return paths


def lifecycle_operations(config: KubeConfig) -> Operations:
    """Return operations that create, patch, delete and recreate each custom resource."""
    return GeneratedUser(config).lifecycle()


def generate_operations(config: KubeConfig, seed: int) -> Operations:
    """Generate the user operations for ``seed``, interleaving those on different resources."""
    return GeneratedUser(config).random_operations(seed)


def merge_patch_to(new: Any, old: Any) -> Any:
    """Return the merge patch from ``old`` to ``new``."""
    return create_merge_patch(old, new)
