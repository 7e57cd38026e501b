"""User operations around an operator: creating, editing and deleting its resources and Namespaces.

The operations are derived from the user's manifests and a seed. Each is an ordinary API request.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import count
from random import Random
from typing import Any, Protocol

from attrs import field, frozen

from wavetank.invariants.served.final_state import object_name
from wavetank.model.api.custom import CustomResource, CustomResourceDefinition
from wavetank.model.api.json_text import json_text
from wavetank.model.api.objects import encode_object
from wavetank.model.api.wire import thaw
from wavetank.model.cluster.config import KubeConfig
from wavetank.operators.spec_edits import spec_edits
from wavetank.serve.discovery import served_kinds
from wavetank.serve.faults import MERGE_PATCH as MERGE_PATCH
from wavetank.support.errors import BadInput
from wavetank.support.round_robin import interleave

MAX_EDIT_SCENARIOS = 6
"""Number of edits that are tested with single faults. Random runs use all edits."""


@frozen
class UserOperation:
    """One API request made by a user.

    - ``words``: a description of the operation, for reports.
    - ``method``, ``path``, ``body``: the HTTP request.
    - ``is_guess``: whether it sets a generated value, which may be invalid for the operator.
    """

    words: str
    method: str
    path: str
    body: str = ""
    is_guess: bool = field(default=False, eq=False)


Operations = tuple[UserOperation, ...]


@frozen
class Scenario:
    """User ``operations`` to test with single faults. Another scenario covers ``base``."""

    operations: Operations
    base: Operations = ()


class User(Protocol):
    """A source of user operations."""

    @property
    def initial_objects(self) -> tuple[Any, ...]:
        """The objects that exist before the first operation."""

    def scenarios(self) -> Sequence[Scenario]:
        """Return at least one scenario, the most important first."""

    def random_operations(self, seed: int) -> Operations:
        """Return the operations for a run with random faults."""


def custom_resources_of(config: KubeConfig) -> tuple[CustomResource, ...]:
    """Return the configuration's custom resources, which users create while the operator runs.

    Raises ``BadInput`` if there are none, because the operator would have nothing to do.
    """
    resources = tuple(obj for obj in config.objects if isinstance(obj, CustomResource))
    if not resources:
        raise BadInput(
            "--operator needs manifests with the operator's CustomResourceDefinition and at "
            "least one resource of that kind, which user operations then create, update and "
            "delete; or give your own operations with --script"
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


@frozen
class _Subject:
    """The operations on one object."""

    create: UserOperation
    edits: Operations
    delete: UserOperation


class GeneratedUser:
    """The built-in :class:`User`. Raises ``BadInput`` if there is no custom resource.

    A resource that another one names is created before it and outlasts it, since a dangling
    reference would be the user's mistake.
    """

    def __init__(self, config: KubeConfig) -> None:
        self.initial_objects = tuple(o for o in config.objects if not isinstance(o, CustomResource))
        resources = custom_resources_of(config)
        referrers = {id(each): _count_referrers(each, resources) for each in resources}
        ordered = sorted(resources, key=lambda each: -referrers[id(each)])
        self._resources = [_resource(each, config) for each in ordered]
        self._required = sum(map(bool, referrers.values()))
        self._namespace = _new_namespace(config)

    def scenarios(self) -> Sequence[Scenario]:
        """Return the creation of all resources, and that followed by each other kind of change."""
        created = tuple(each.create for each in self._resources)
        deleted = tuple(each.delete for each in reversed(self._resources))
        edits = [*interleave(iter(each.edits) for each in self._resources)][:MAX_EDIT_SCENARIOS]
        endings: list[Operations] = [
            *((edit,) for edit in edits[:1]),
            deleted,
            (*deleted, *created),
            (self._namespace.create,),
            *((edit,) for edit in edits[1:]),
        ]
        return [Scenario(created), *(Scenario((*created, *each), created) for each in endings)]

    def lifecycle(self) -> Operations:
        """Return operations that create, edit, delete and recreate each custom resource."""
        lives = ((r.create, *r.edits[:1], r.delete, r.create) for r in self._resources)
        return tuple(operation for life in lives for operation in life)

    def random_operations(self, seed: int) -> Operations:
        """Return a random sequence of operations for each object, interleaved."""
        random = Random(f"errands {seed}")
        subjects = (*self._resources, *([self._namespace] if random.random() < 0.25 else ()))
        interleaved, pending = [], []
        for index, each in enumerate(subjects):
            edits = random.choices(each.edits, k=random.choice((0, 1, 1, 2))) if each.edits else []
            ending = (each.delete, each.create)[: random.randrange(3)]
            if index < self._required:
                interleaved.append(each.create)
                pending.append(edits)
            else:
                pending.append([each.create, *edits, *ending])
        while any(pending):
            interleaved.append(random.choice([life for life in pending if life]).pop(0))
        return tuple(interleaved)


def lifecycle_operations(config: KubeConfig) -> tuple[UserOperation, ...]:
    """Return operations that create, patch, delete and recreate each custom resource."""
    return GeneratedUser(config).lifecycle()


def generate_operations(config: KubeConfig, seed: int) -> tuple[UserOperation, ...]:
    """Generate the user operations for ``seed``, interleaving those on different resources."""
    return GeneratedUser(config).random_operations(seed)


def _count_referrers(resource: CustomResource, resources: Sequence[CustomResource]) -> int:
    """Return how many other resources name this one, directly or through others."""
    named = [resource]
    for each in named:
        name = json_text(each.metadata.name)
        named += [
            other
            for other in resources
            if other not in named and name in json_text([thaw(other.spec), thaw(other.rest)])
        ]
    return len(named) - 1


def _resource(resource: CustomResource, config: KubeConfig) -> _Subject:
    data, meta = encode_object(resource), resource.metadata
    collection = collection_paths(config)[resource.kind].format(
        namespace=meta.namespace or "default"
    )
    path, label = f"{collection}/{meta.name}", object_name(resource)

    def edits() -> Iterator[UserOperation]:
        for edit in spec_edits(resource, config.objects):
            words = f"sets {edit.field} of {label} to {json_text(edit.value)}"
            yield UserOperation(words, "PATCH", path, json_text(edit.patch), edit.is_guess)

    return _Subject(
        UserOperation(f"creates {label}", "POST", collection, json_text(data)),
        tuple(edits()),
        UserOperation(f"deletes {label}", "DELETE", path),
    )


def _new_namespace(config: KubeConfig) -> _Subject:
    """Return operations on a Namespace that resembles one in the manifests, in name and labels."""
    existing = {o.metadata.name: o.metadata for o in config.objects if o.kind == "Namespace"}
    own = [name for name in existing if name != "default" and not name.startswith("kube-")]
    model = own[0] if own else "default"
    name = next(each for n in count(2) if (each := f"{model[:55]}-{n}") not in existing)
    labels = dict(existing[model].labels) if model in existing else {}
    labels.pop("kubernetes.io/metadata.name", None)
    collection, label = "/api/v1/namespaces", f"Namespace {name}"
    data = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": labels}}
    change = json_text({"metadata": {"labels": dict.fromkeys(labels) or {"team": "other"}}})
    return _Subject(
        UserOperation(f"creates {label}", "POST", collection, json_text(data)),
        (UserOperation(f"changes the labels of {label}", "PATCH", f"{collection}/{name}", change),),
        UserOperation(f"deletes {label}", "DELETE", f"{collection}/{name}"),
    )
