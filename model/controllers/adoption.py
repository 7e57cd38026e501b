"""Which objects are a controller's own: those that it has made, and orphans that it takes in.

Models ``ControllerRefManager`` (``pkg/controller/controller_ref_manager.go``). Rules of this file:
what is managed by somebody else is never touched. An owned object whose labels the selector no
longer finds is let go, an orphan that it finds is taken in, unless either side is on its way out;
before the first of them the API server is asked whether the owner is still there, for the cache may
be behind (kubernetes/kubernetes#42639). Each is an update of the version in the cache.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, TypeVar

from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import KubeObject, controller_of, is_deleting, key_of
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.apiserver.requests import Get, Response
from wavetank.model.client.asks import Ask, has_failed
from wavetank.model.client.controller import WatchEvent
from wavetank.model.client.index import ORPHANS
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import Program

Obj = TypeVar("Obj", bound=KubeObject)


def _any(obj: Any) -> bool:
    return True


def claim(
    view: View,
    owner: KubeObject,
    selector: LabelSelector | None,
    kind: type[Obj],
    wanted: Callable[[Obj], bool] = _any,
    *,
    belongs: Callable[[Obj], bool] = _any,
    finalizers: tuple[str, ...] = (),
) -> Program[Ask, Any, list[Obj] | Response]:
    """The owner's objects of a kind, by key, after orphans were taken in and others let go.

    ``wanted``: only these are looked at. ``belongs``: what must hold beside the selector.
    ``finalizers``: what those get that are taken in. Gives the answer that has failed instead.
    """
    mine: list[Obj] = []
    stays = not is_deleting(owner)
    for obj in filter(wanted, view.managed_by(kind, owner.metadata.uid)):
        if matches(selector, obj.metadata.labels) and belongs(obj):
            mine.append(obj)
        elif stays:
            answer: Response = yield view.update(_without(obj, owner))
            if has_failed(answer):
                return answer
    found = [o for o in orphans_of(view, owner, selector, kind) if wanted(o) and belongs(o)]
    if not stays or not found:
        return mine
    if refused := (yield from is_still_there(owner)):
        return refused
    for obj in found:
        taken: Response = yield view.update(_with(_without(obj, owner), owner, finalizers))
        if has_failed(taken):
            return taken
        if taken.ok:
            mine.append(taken.obj)
    return sorted(mine, key=key_of)


def orphans_of(
    view: View, owner: KubeObject, selector: LabelSelector | None, kind: type[Obj]
) -> Iterable[Obj]:
    """The objects that nobody manages, that are not on their way out, and that it could take in."""
    namespace = owner.metadata.namespace
    for obj in view.managed_by(kind, ORPHANS):
        metadata = obj.metadata
        in_reach = metadata.namespace == namespace and not is_deleting(obj)
        if in_reach and matches(selector, metadata.labels):
            yield obj


def is_still_there(owner: KubeObject) -> Program[Ask, Any, Response | None]:
    """Ask the API server whether this very owner is there, and stays; gives why not, if so."""
    live: Response = yield Get(owner.kind, key_of(owner))
    if not live.ok:
        return live
    if live.obj.metadata.uid != owner.metadata.uid or is_deleting(live.obj):
        return Response(409, "Conflict", f"{owner.kind} {key_of(owner)} is gone, or goes")
    return None


def _with(obj: Any, owner: KubeObject, finalizers: tuple[str, ...]) -> Any:
    references = (owner_of(owner), *obj.metadata.owner_references)
    held = tuple(dict.fromkeys((*finalizers, *obj.metadata.finalizers)))
    return evolve(obj, metadata=evolve(obj.metadata, owner_references=references, finalizers=held))


def _without(obj: Any, owner: KubeObject) -> Any:
    uid = owner.metadata.uid
    references = tuple(each for each in obj.metadata.owner_references if each.uid != uid)
    return evolve(obj, metadata=evolve(obj.metadata, owner_references=references))


def keys_for_orphan(view: View, event: WatchEvent, kind: type[Any]) -> tuple[str, ...]:
    """The keys of the objects of ``kind`` that could take in an orphan that has changed.

    Those whose ``spec.selector`` finds it; none when nothing has changed that they look at.
    """
    obj, old = event.obj, event.old
    if event.type == "DELETED" or is_deleting(obj) or controller_of(obj) is not None:
        return ()
    labels = obj.metadata.labels
    if old is not None and controller_of(old) is None and old.metadata.labels == labels:
        return ()
    found = view.list(kind, obj.metadata.namespace)
    return tuple(key_of(each) for each in found if matches(each.spec.selector, labels))
