"""resourceVersions: each identifies one state, and updates use them for optimistic locking.

Source: Kubernetes API conventions (resourceVersion; concurrency control).
"""

from __future__ import annotations

from collections.abc import Generator, Iterator

from wavetank.invariants.invariant import history, transition
from wavetank.invariants.kube.oracle.state import stored, stored_keys
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.requests import Create, Patch, RemovedResponse, Update, UpdateStatus
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent, Corrupted
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action
from wavetank.model.semantic_types import Revision

API_CONVENTIONS_DOCS = "Kubernetes API conventions"


@transition(
    "kube",
    source="API conventions: resourceVersion; etcd documentation: revisions",
    reads=stored,
)
def resource_version_never_decreases(before: Store, action: Action, after: Store) -> Iterator[str]:
    """The store's resourceVersion never decreases."""
    if after.revision < before.revision:
        yield f"etcd's resourceVersion went backwards from {before.revision} to {after.revision}"


@transition(
    "kube",
    source=f"{API_CONVENTIONS_DOCS}: resourceVersion",
    each=stored_keys,
)
def object_change_increases_resource_version(
    key: str, before: KeyValue | None, action: Action, after: KeyValue | None
) -> Iterator[str]:
    """Every change to an object increases its resourceVersion."""
    if before is None or after is None or after.mod_revision > before.mod_revision:
        return
    if after.value != before.value:
        yield (
            f"{key} changed, but its resourceVersion did not increase (was {before.mod_revision}, "
            f"now {after.mod_revision})"
        )


@transition("kube", source=f"{API_CONVENTIONS_DOCS}: resourceVersion", sees=(Answered,))
def write_response_matches_stored_object(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Answered, ...]
) -> Iterator[str]:
    """The response to a write holds the object as it was stored, with that resourceVersion.

    The exception is the update that removes the last finalizer of a terminating object, which
    deletes the object.
    """
    store = after.store
    for answered in observed:
        request = answered.request
        response = answered.response
        if not response.ok or not isinstance(request, (Create, Update, UpdateStatus, Patch)):
            continue
        version = response.resource_version
        obj = response.obj
        if (
            obj is None
            or isinstance(response, RemovedResponse)
            or version <= store.compact_revision
        ):
            continue
        key = store_key(obj.kind, key_of(obj))
        events = store.events_after(version - 1, version)
        if not any(
            each.key == key and (each.kind == "delete" or each.current.value == obj)
            for each in events
        ):
            yield (
                f"the response to {answered.process} has {obj.kind} {key_of(obj)} at "
                f"resourceVersion {version}, but etcd did not store that content at that "
                "resourceVersion"
            )


Versions = FrozenMap[str, Revision]


def _initial_versions(plane: ControlPlane) -> Versions:
    """Return the resourceVersion of each object at the start, by kind and key."""
    entries = plane.store.keys.values()
    return FrozenMap({f"{kv.value.kind} {key_of(kv.value)}": kv.mod_revision for kv in entries})


@history(
    "kube",
    source="API server: optimistic concurrency",
    start=FrozenMap(),
    start_from=_initial_versions,
    sees=(ApiEvent, Corrupted),
)
def update_with_stale_resource_version_fails(
    versions: Versions, seen: ApiEvent | Corrupted
) -> Generator[str, None, Versions]:
    """An update with a resourceVersion succeeds only if that is the object's current version."""
    key = f"{seen.kind} {seen.key}"
    if isinstance(seen, Corrupted):
        return versions.set(key, seen.resource_version)
    request = seen.request
    if isinstance(request, (Update, UpdateStatus)) and request.resource_version is not None:
        current = versions.get(key)
        is_same_object = request.obj.kind == seen.kind and key_of(request.obj) == seen.key
        if is_same_object and current is not None and request.resource_version != current:
            yield (
                f"{seen.sentence()}, but the update was based on resourceVersion "
                f"{request.resource_version} and the object was at {current}; expected 409 "
                "Conflict"
            )
    if seen.verb == "deleted":
        return versions.discard(key)
    return versions.set(key, seen.resource_version)
