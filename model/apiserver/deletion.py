"""Deleting objects: preconditions, grace, finalizers.

Models ``Store.Delete`` and ``BeforeDelete`` (apiserver/pkg/registry). Rules of this file: deletion
is first a wish, written into the object (``deletionTimestamp``), and becomes true when the grace
period is zero and no finalizer is left. A wish is never taken back, and its time only comes nearer.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.job_selector import as_read
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.service import Service
from wavetank.model.apiserver.addresses import give_back
from wavetank.model.apiserver.admission.chain import weighed_deletion
from wavetank.model.apiserver.asks import Handler
from wavetank.model.apiserver.change import is_stale, may_be_removed
from wavetank.model.apiserver.errors import conflict
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.requests import Delete, Removed, Response
from wavetank.model.apiserver.terms import IN_WORLDS, Terms
from wavetank.model.apiserver.transaction import Prepared, put_over, remove
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.sorts import Moment

FOREGROUND = "foregroundDeletion"
ORPHAN = "orphan"
VERSION_IS_LOST = "the version in the precondition is compared with none"
"""A deletion that takes the last finalizer away forgets the version that it was to look for, and
refuses itself (``Store.Delete``, where ``out`` is still empty)."""
_FINALIZER_OF: dict[str | None, str] = {"Foreground": FOREGROUND, "Orphan": ORPHAN}


def delete(request: Delete, now: Moment, terms: Terms = IN_WORLDS) -> Handler:
    """Delete the object, or mark it for deletion."""
    kind, key = request.kind, request.key
    answer: Response = yield from guaranteed_update(
        kind,
        key,
        lambda found: weighed_deletion(found, deleted(found, request, now, terms), terms),
        terms,
    )
    if not answer.ok or not terms.in_full or terms.dry_run:
        return answer
    is_gone = isinstance(answer, Removed)
    is_free = is_gone or terms.release.looks_at_services_first
    if isinstance(answer.obj, Service) and is_free:
        yield from give_back(answer.obj, terms)
    if is_gone or not may_be_removed(answer.obj.metadata):
        return answer
    gone: Response = yield from guaranteed_update(
        kind, key, lambda found: remove(found, found.value), terms
    )
    return gone if gone.ok else Removed(obj=answer.obj)


def deleted(
    found: KeyValue, request: Delete, now: Moment, terms: Terms = IN_WORLDS
) -> Prepared | Response:
    """The transaction that deletes the object or marks it for deletion, or why it cannot."""
    why = precondition_failed(found, request)
    if why is not None:
        return conflict(request.kind, request.key, why)
    obj = as_read(found.value)
    grace = grace_of(obj, request)
    if grace is None:
        return Response(obj=obj, resource_version=found.mod_revision)
    finalizers = finalizers_left(obj, request)
    is_first = obj.metadata.deletion_grace_period_seconds != 0
    is_marked_first = terms.in_full and _is_given_time(obj) and is_first
    if grace == 0 and not finalizers and not is_marked_first:
        if obj.metadata.finalizers and request.resource_version is not None and terms.in_full:
            return conflict(request.kind, request.key, VERSION_IS_LOST)
        return remove(found, obj)
    marked = _marked(obj.metadata, finalizers, grace, now)
    if marked == obj.metadata:
        return Response(obj=obj, resource_version=found.mod_revision)
    return put_over(found, evolve(obj, metadata=marked))


def precondition_failed(found: KeyValue, request: Delete) -> str | None:
    """Why this is not the object that was meant, None when it is."""
    uid = found.value.metadata.uid
    if request.uid is not None and request.uid != uid:
        return f"its uid is {uid}, not {request.uid}"
    if is_stale(found, request.resource_version):
        return f"it is at version {found.mod_revision}, not {request.resource_version}"
    return None


def _is_given_time(obj: Any) -> bool:
    """Whether objects of the kind end gracefully, at least in principle: pods do."""
    return kind_named(obj.kind).grace is not None


def grace_of(obj: Any, request: Delete) -> int | None:
    """Seconds that the object is given; only pods that a node may be running are given any.

    None: it is on its way out already, and the request does not make that any shorter.
    """
    row = kind_named(obj.kind)
    wanted, before = request.grace_period_seconds, obj.metadata.deletion_grace_period_seconds
    if row.grace is None:
        return 0
    if wanted is not None and wanted < 0:
        wanted = 1
    if before:
        return None if wanted is None or wanted >= before else wanted
    own = row.grace(obj)
    if own is None or obj.metadata.deletion_timestamp is not None:
        return 0
    return max(own, 0) if wanted is None else wanted


def finalizers_left(obj: Any, request: Delete) -> tuple[str, ...]:
    """The finalizers that the deletion leaves on the object.

    What happens to dependents says the request, else a finalizer that is there, else the kind.
    """
    had: tuple[str, ...] = obj.metadata.finalizers
    row = kind_named(obj.kind)
    if row.uncollected:
        return had
    wanted = _FINALIZER_OF.get(request.propagation)
    if request.propagation is None:
        own = [name for name in had if name in (ORPHAN, FOREGROUND)]
        wanted = own[0] if own else ORPHAN if row.orphans else None
    kept = tuple(name for name in had if name not in (FOREGROUND, ORPHAN) or name == wanted)
    return kept if wanted is None or wanted in kept else (*kept, wanted)


def _marked(
    metadata: ObjectMeta, finalizers: tuple[str, ...], grace: int, now: Moment
) -> ObjectMeta:
    """The metadata with the wish in it; a second wish can only shorten the grace."""
    if metadata.deletion_timestamp is None:
        return evolve(
            metadata,
            finalizers=finalizers,
            generation=metadata.generation + 1 if metadata.generation else 0,
            deletion_timestamp=now + grace,
            deletion_grace_period_seconds=grace,
        )
    before = metadata.deletion_grace_period_seconds or 0
    asked = metadata.deletion_timestamp - before
    return evolve(
        metadata,
        finalizers=finalizers,
        deletion_timestamp=asked + grace,
        deletion_grace_period_seconds=grace,
    )
