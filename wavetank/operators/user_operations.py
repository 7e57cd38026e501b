"""User operations on an operator's custom resources: create, patch and delete.

The operations are derived from the user's manifests and a seed. Each is an ordinary API request.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from random import Random
from typing import Any

from attrs import frozen

from wavetank.manifests.spec_changes import SpecChange, scalar_changes
from wavetank.model.api.custom import CustomResource, CustomResourceDefinition
from wavetank.model.api.json_text import json_text
from wavetank.model.api.objects import encode_object
from wavetank.model.cluster.config import KubeConfig
from wavetank.serve.discovery import served_kinds
from wavetank.support.errors import BadInput

MERGE_PATCH = "application/merge-patch+json"


@frozen
class UserOperation:
    """One API request made by a user.

    - ``words``: a description of the operation, for reports.
    - ``method``, ``path``, ``body``: the HTTP request.
    """

    words: str
    method: str
    path: str
    body: str = ""


def custom_resources_of(config: KubeConfig) -> tuple[CustomResource, ...]:
    """Return the configuration's custom resources, which users create while the operator runs.

    Raises ``BadInput`` if there are none, because the operator would have nothing to do.
    """
    resources = tuple(obj for obj in config.objects if isinstance(obj, CustomResource))
    if not resources:
        raise BadInput(
            "--operator needs manifests with the operator's CustomResourceDefinition and at "
            "least one resource of that kind, which user operations then create, update and "
            "delete"
        )
    return resources


def collection_paths(config: KubeConfig) -> dict[str, str]:
    """Return each custom kind's collection path, with ``{namespace}`` in it if namespaced."""
    definitions = [obj for obj in config.objects if isinstance(obj, CustomResourceDefinition)]
    paths = {}
    for row in served_kinds(definitions):
        scope = "/namespaces/{namespace}" if row.namespaced else ""
        paths[row.name] = f"/apis/{row.api_version}{scope}/{row.plural}"
    return paths


def lifecycle_operations(config: KubeConfig) -> tuple[UserOperation, ...]:
    """Return operations that create, patch, delete and recreate each custom resource."""
    return tuple(
        errand
        for resource, address in _resources_with_paths(config)
        for errand in _operations_on(resource, address, lambda changes: changes[:1], "comes back")
    )


def generate_operations(config: KubeConfig, seed: int) -> tuple[UserOperation, ...]:
    """Generate the user operations for ``seed``, interleaving those on different resources."""
    random = Random(f"errands {seed}")

    def chosen(changes: Sequence[SpecChange]) -> list[SpecChange]:
        return [
            random.choice(changes) for _ in range(random.choice((0, 1, 1, 2)) if changes else 0)
        ]

    pending = [
        list(
            _operations_on(
                resource, address, chosen, random.choice(("stays", "goes", "comes back"))
            )
        )
        for resource, address in _resources_with_paths(config)
    ]
    interleaved = []
    while any(pending):
        interleaved.append(random.choice([life for life in pending if life]).pop(0))
    return tuple(interleaved)


def _resources_with_paths(config: KubeConfig) -> Iterator[tuple[CustomResource, str]]:
    addresses = collection_paths(config)
    for resource in custom_resources_of(config):
        yield resource, addresses[resource.kind]


def _operations_on(
    resource: CustomResource,
    address: str,
    chosen: Callable[[Sequence[SpecChange]], Sequence[SpecChange]],
    ending: str,
) -> Iterator[UserOperation]:
    """Yield the operations on one resource. ``chosen`` selects among the possible spec changes."""
    data = encode_object(resource)
    meta = data["metadata"]
    collection = address.format(namespace=meta.get("namespace", "default"))
    object_path = f"{collection}/{meta['name']}"
    label = f"{resource.custom_kind} {meta['name']}"
    create = UserOperation(f"creates {label}", "POST", collection, json_text(data))
    yield create
    for path, value in chosen(list(scalar_changes(data.get("spec", {})))):
        body: Any = value
        for name in reversed(path):
            body = {name: body}
        description = f"sets spec.{'.'.join(path)} of {label} to {value}"
        yield UserOperation(description, "PATCH", object_path, json_text({"spec": body}))
    if ending != "stays":
        yield UserOperation(f"deletes {label}", "DELETE", object_path)
    if ending == "comes back":
        yield create
