"""The versions of a StatefulSet's or DaemonSet's pods, kept as ControllerRevisions.

Models ``pkg/controller/history`` and what its two users do with it. Rules of this file: a version
is a patch that brings a template back, so users can (``kubectl rollout undo``); two are the same
when their patches are. That of the current template has the highest number. It is named by a hash
of the patch; where the name is taken by another version, the hash is changed, and that is counted.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Any

from attrs import frozen

from wavetank.model.api.codec import decode, encode
from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import PodTemplate
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.wire import Json, freeze, thaw
from wavetank.model.apiserver.requests import Create, Get, Response
from wavetank.model.client.asks import Ask, has_failed
from wavetank.model.client.view import View
from wavetank.model.controllers.adoption import claim
from wavetank.model.digest import digest
from wavetank.model.evolve import evolve
from wavetank.model.program import Program

HASH = "controller-revision-hash"
"""The label by which a pod says its version, and a version its hash."""

Owner = StatefulSet | DaemonSet


@frozen
class Versions:
    """The versions of one workload.

    ``every``: all that are kept, the newest last. ``wanted``: that of its template. ``collisions``:
    how often a name was taken.
    """

    every: tuple[ControllerRevision, ...]
    wanted: ControllerRevision
    collisions: int


@lru_cache(maxsize=256)
def patch_of(template: PodTemplate) -> Json:
    """The patch that brings this template back."""
    return freeze({"spec": {"template": {**encode(template), "$patch": "replace"}}})


@lru_cache(maxsize=256)
def template_in(patch: Json) -> PodTemplate:
    """The template that a version brings back."""
    template = thaw(patch["spec"]["template"])
    del template["$patch"]
    return decode(PodTemplate, template)


@lru_cache(maxsize=256)
def hash_of(patch: Json, collisions: int) -> str:
    """What names a version; ``collisions`` makes it another name."""
    return digest((patch, collisions))[:8]


def versions_of(view: View, owner: Owner) -> Program[Ask, Any, Versions | Response]:
    """The versions of a workload, after that of its template was made, or brought to the top.

    Gives the answer of what has failed instead.
    """
    found = yield from claim(view, owner, owner.spec.selector, ControllerRevision)
    if isinstance(found, Response):
        return found
    every = sorted(found, key=_age)
    patch = patch_of(owner.spec.template)
    equal = [each for each in every if each.data == patch]
    if equal and equal[-1] is every[-1]:
        return Versions(tuple(every), equal[-1], owner.status.collision_count)
    number = every[-1].revision + 1 if every else 1
    if equal:
        answer: Response = yield view.update(evolve(equal[-1], revision=number))
        if not answer.ok:
            return answer
        every.remove(equal[-1])
        return Versions((*every, answer.obj), answer.obj, owner.status.collision_count)
    return (yield from _made(owner, tuple(every), patch, number))


def _age(revision: ControllerRevision) -> tuple[int, int, str]:
    metadata = revision.metadata
    return revision.revision, metadata.creation_timestamp, metadata.name


def _made(
    owner: Owner, every: tuple[ControllerRevision, ...], patch: Json, number: int
) -> Program[Ask, Any, Versions | Response]:
    """The version is created, under a name that no other has."""
    collisions = owner.status.collision_count
    while True:
        wanted = new_revision(owner, patch, number, collisions)
        answer: Response = yield Create(wanted)
        if answer.reason == "AlreadyExists":
            answer = yield Get(ControllerRevision.kind, key_of(wanted))
            if answer.ok and answer.obj.data != patch:
                collisions += 1
                continue
        if not answer.ok:
            return answer
        return Versions((*every, answer.obj), answer.obj, collisions)


def new_revision(owner: Owner, patch: Json, number: int, collisions: int) -> ControllerRevision:
    """A version of the owner's template."""
    hashed = hash_of(patch, collisions)
    metadata = ObjectMeta(
        name=f"{owner.metadata.name}-{hashed}",
        namespace=owner.metadata.namespace,
        labels=owner.spec.template.labels.set(HASH, hashed),
        annotations=owner.metadata.annotations,
        owner_references=(owner_of(owner),),
    )
    return ControllerRevision(metadata, patch, number)


def forget_old(
    view: View, versions: Versions, limit: int, live: Iterable[str]
) -> Program[Ask, Any, Response | None]:
    """Delete versions that nobody has any more, the oldest first, until ``limit`` are left.

    ``live``: the names of those that somebody has. Gives the answer that failed, if any.
    """
    for old in old_versions(versions.every, limit, {*live, versions.wanted.metadata.name}):
        answer: Response = yield view.delete(old)
        if has_failed(answer):
            return answer
    return None


def old_versions(
    every: Sequence[ControllerRevision], limit: int, live: set[str]
) -> Sequence[ControllerRevision]:
    """Those to be forgotten, the oldest first."""
    history = [each for each in every if each.metadata.name not in live]
    return history[: max(0, len(history) - limit)]
