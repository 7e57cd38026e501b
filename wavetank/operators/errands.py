"""What users do to an operator's custom resources while it runs.

Rules of this file: errands are made of the user's manifests and of a seed, and are plain requests.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from random import Random
from typing import Any

from attrs import frozen

from wavetank.manifests.changes import Change, changes_of
from wavetank.model.api.custom import CustomResource, CustomResourceDefinition
from wavetank.model.api.json_text import json_text
from wavetank.model.api.objects import encode_object
from wavetank.model.cluster.config import KubeConfig
from wavetank.serve.discovery import rows_with
from wavetank.support.errors import BadInput

MERGE = "application/merge-patch+json"


@frozen
class Errand:
    """One request of a user's.

    ``words``: what the user does. ``method``, ``path``, ``body``: the request.
    """

    words: str
    method: str
    path: str
    body: str = ""


def resources_of(config: KubeConfig) -> tuple[CustomResource, ...]:
    """The custom resources among the objects: users create them while the operator runs.

    Raises ``BadInput`` when there is none: nothing would ever happen.
    """
    found = tuple(obj for obj in config.objects if isinstance(obj, CustomResource))
    if not found:
        raise BadInput(
            "--operator needs manifests with the operator's CustomResourceDefinition and at least "
            "one resource of that kind: users create, change and delete it"
        )
    return found


def addresses_of(config: KubeConfig) -> dict[str, str]:
    """By custom kind, the address of its objects, with ``{namespace}`` where they are in one."""
    definitions = [obj for obj in config.objects if isinstance(obj, CustomResourceDefinition)]
    found = {}
    for row in rows_with(definitions):
        inside = "/namespaces/{namespace}" if row.namespaced else ""
        found[row.name] = f"/apis/{row.api_version}{inside}/{row.plural}"
    return found


def whole_lives(config: KubeConfig) -> tuple[Errand, ...]:
    """Each resource is created, changed, deleted, and created again."""
    return tuple(
        errand
        for resource, address in _addressed(config)
        for errand in _life(resource, address, lambda changes: changes[:1], "comes back")
    )


def errands(config: KubeConfig, seed: int) -> tuple[Errand, ...]:
    """What users do in the run of this seed; the lives of several resources are mixed."""
    random = Random(f"errands {seed}")

    def chosen(changes: Sequence[Change]) -> list[Change]:
        return [
            random.choice(changes) for _ in range(random.choice((0, 1, 1, 2)) if changes else 0)
        ]

    left = [
        list(_life(resource, address, chosen, random.choice(("stays", "goes", "comes back"))))
        for resource, address in _addressed(config)
    ]
    mixed = []
    while any(left):
        mixed.append(random.choice([life for life in left if life]).pop(0))
    return tuple(mixed)


def _addressed(config: KubeConfig) -> Iterator[tuple[CustomResource, str]]:
    addresses = addresses_of(config)
    for resource in resources_of(config):
        yield resource, addresses[resource.kind]


def _life(
    resource: CustomResource,
    address: str,
    chosen: Callable[[Sequence[Change]], Sequence[Change]],
    ending: str,
) -> Iterator[Errand]:
    """What a user does to one resource, with the ``chosen`` ones of all possible changes."""
    data = encode_object(resource)
    meta = data["metadata"]
    place = address.format(namespace=meta.get("namespace", "default"))
    one = f"{place}/{meta['name']}"
    named = f"{resource.custom_kind} {meta['name']}"
    create = Errand(f"creates {named}", "POST", place, json_text(data))
    yield create
    for path, value in chosen(list(changes_of(data.get("spec", {})))):
        body: Any = value
        for name in reversed(path):
            body = {name: body}
        words = f"sets spec.{'.'.join(path)} of {named} to {value}"
        yield Errand(words, "PATCH", one, json_text({"spec": body}))
    if ending != "stays":
        yield Errand(f"deletes {named}", "DELETE", one)
    if ending == "comes back":
        yield create
