"""ControllerRevision history for StatefulSets and DaemonSets.

Models ``pkg/controller/history`` and its use by both controllers. A revision holds a patch that
restores a pod template (``kubectl rollout undo``); revisions are equal if their patches are. The
current template's revision has the highest number. A revision is named after a hash of its patch.
If a different revision has that name, the collision count is incremented, which changes the hash.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache, partial
from typing import Any

from wavetank.model.api.codec import decode, encode
from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.json_mapping import FrozenJson, freeze, thaw
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import Pod, PodTemplate
from wavetank.model.api.selectors import matches
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.apiserver.requests import Create, Get, Response
from wavetank.model.client.effects import Effect
from wavetank.model.client.view import View
from wavetank.model.controllers.adoption import claim_objects
from wavetank.model.controllers.writes import send_writes
from wavetank.model.digest import digest
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program
from wavetank.model.values import frozen

REVISION_HASH_LABEL = "controller-revision-hash"
"""Label that holds a pod's revision, or a ControllerRevision's hash."""

RevisionOwner = StatefulSet | DaemonSet


@frozen
class RevisionHistory:
    """The revision history of one workload.

    - ``every``: all retained revisions, newest last.
    - ``wanted``: the revision of the current template.
    - ``collisions``: the number of name collisions so far.
    """

    every: tuple[ControllerRevision, ...]
    wanted: ControllerRevision
    collisions: int


@lru_cache(maxsize=256)
def template_to_patch(template: PodTemplate) -> FrozenJson:
    """Return the patch that restores this template."""
    return freeze({"spec": {"template": {**encode(template), "$patch": "replace"}}})


@lru_cache(maxsize=256)
def template_from_patch(patch: FrozenJson) -> PodTemplate:
    """Return the template that a revision's patch restores."""
    template = thaw(patch["spec"]["template"])
    del template["$patch"]
    return decode(PodTemplate, template)


@lru_cache(maxsize=256)
def hash_controller_revision(patch: FrozenJson, collisions: int) -> str:
    """Return the hash that names a revision; ``collisions`` changes it."""
    return digest((patch, collisions))[:8]


def revision_name_of(owner: RevisionOwner, pod: Pod) -> str:
    """Return the name of a pod's revision. The label of a DaemonSet's pod has only the hash."""
    label = pod.metadata.labels.get(REVISION_HASH_LABEL, "")
    return label if isinstance(owner, StatefulSet) else f"{owner.metadata.name}-{label}"


def sync_revision_history(
    view: View, owner: RevisionOwner
) -> Program[Effect, Any, RevisionHistory | Response]:
    """Make the current template's revision the newest, creating it if needed; return the history.

    If a request fails, return its response instead.
    """
    is_listed = partial(_is_listed_by, owner)
    claimed = yield from claim_objects(
        view, owner, owner.spec.selector, ControllerRevision, is_listed
    )
    if isinstance(claimed, Response):
        return claimed
    revisions = sorted(claimed, key=_revision_sort_key)
    patch = template_to_patch(owner.spec.template)
    equal = [each for each in revisions if each.data == patch]
    if equal and equal[-1] is revisions[-1]:
        return RevisionHistory(tuple(revisions), equal[-1], owner.status.collision_count)
    number = revisions[-1].revision + 1 if revisions else 1
    if equal:
        response: Response = yield view.update(evolve(equal[-1], revision=number))
        if not response.ok:
            return response
        revisions.remove(equal[-1])
        return RevisionHistory(
            (*revisions, response.obj), response.obj, owner.status.collision_count
        )
    return (yield from _create_controller_revision(view, owner, tuple(revisions), patch, number))


def _is_listed_by(owner: RevisionOwner, revision: ControllerRevision) -> bool:
    # A StatefulSet lists its revisions by selector (``ListRevisions``), so it releases none.
    is_selected = matches(owner.spec.selector, revision.metadata.labels)
    return is_selected or not isinstance(owner, StatefulSet)


def _revision_sort_key(revision: ControllerRevision) -> tuple[int, int, str]:
    metadata = revision.metadata
    return revision.revision, metadata.creation_timestamp, metadata.name


def _create_controller_revision(
    view: View,
    owner: RevisionOwner,
    revisions: tuple[ControllerRevision, ...],
    patch: FrozenJson,
    number: int,
) -> Program[Effect, Any, RevisionHistory | Response]:
    """Create the revision, incrementing the collision count until its name is unique."""
    collisions = owner.status.collision_count
    while True:
        revision = new_revision(owner, patch, number, collisions, view.template_hashes)
        response: Response = yield Create(revision)
        if response.reason == "AlreadyExists":
            response = yield Get(ControllerRevision.kind, key_of(revision))
            if response.ok and response.obj.data != patch:
                collisions += 1
                continue
        if not response.ok:
            return response
        return RevisionHistory((*revisions, response.obj), response.obj, collisions)


def new_revision(
    owner: RevisionOwner,
    patch: FrozenJson,
    number: int,
    collisions: int,
    recorded: Mapping[str, str] = FrozenMap(),
) -> ControllerRevision:
    """Build a ControllerRevision for the owner's template, with its ``recorded`` hash if any."""
    revision_hash = hash_controller_revision(patch, collisions)
    revision_hash = recorded.get(revision_hash, revision_hash)
    metadata = ObjectMeta(
        name=f"{owner.metadata.name}-{revision_hash}",
        namespace=owner.metadata.namespace,
        labels=owner.spec.template.labels.set(REVISION_HASH_LABEL, revision_hash),
        annotations=owner.metadata.annotations,
        owner_references=(owner_of(owner),),
    )
    return ControllerRevision(metadata, patch, number)


def truncate_history(
    view: View, versions: RevisionHistory, limit: int, live: Iterable[str]
) -> Program[Effect, Any, Response | None]:
    """Delete unused revisions, oldest first, until at most ``limit`` of them remain.

    ``live`` names the revisions in use. Return the failed response, if any.
    """
    unused = revisions_over_limit(versions.every, limit, {*live, versions.wanted.metadata.name})
    return (yield from send_writes(map(view.delete, unused)))


def revisions_over_limit(
    every: Sequence[ControllerRevision], limit: int, live: set[str]
) -> Sequence[ControllerRevision]:
    """Return the unused revisions in excess of ``limit``, oldest first.

    ``every`` has all the revisions, oldest first, and ``live`` the names of those in use.
    """
    history = [each for each in every if each.metadata.name not in live]
    return history[: max(0, len(history) - limit)]
