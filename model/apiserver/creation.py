"""Creating objects: names, uids, defaults, validation.

Models ``Store.Create`` (apiserver/pkg/registry/generic/registry/store.go) and ``BeforeCreate``.
Rules of this file: what is refused is an answer; what is created starts with an empty status
(a node's excepted: its kubelet registers it with one). Admission comes first, and once more when
the object is known to be good.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.batch import Job
from wavetank.model.api.custom import CustomResourceDefinition
from wavetank.model.api.job_selector import new_selector_is_good, with_own_selector
from wavetank.model.api.kinds import causes_of_new, kind_named, store_key_of
from wavetank.model.api.meta import Condition, key_of
from wavetank.model.api.objects import as_stored
from wavetank.model.api.pod import Pod, is_gated
from wavetank.model.api.service import Service
from wavetank.model.apiserver.addresses import give_back, give_to
from wavetank.model.apiserver.admission.about import CREATE, About
from wavetank.model.apiserver.admission.chain import admitted, refused
from wavetank.model.apiserver.asks import Handler, NewName, NewUid, Part, read
from wavetank.model.apiserver.custom import as_in_storage, custom_causes
from wavetank.model.apiserver.definitions import establish, unaccepted
from wavetank.model.apiserver.errors import already_exists, invalid
from wavetank.model.apiserver.requests import Create, Response
from wavetank.model.apiserver.strategies import prepared_for_create
from wavetank.model.apiserver.strictness import causes_of_sent
from wavetank.model.apiserver.terms import IN_WORLDS, Terms
from wavetank.model.apiserver.transaction import put_new, respond
from wavetank.model.etcd.requests import TxnReply, ranges_in
from wavetank.model.evolve import evolve
from wavetank.model.sorts import Moment, Revision


def create(
    request: Create, now: Moment, terms: Terms = IN_WORLDS, version: Revision = 0
) -> Handler:
    """Create the object, if it is good and its name is free.

    ``version``: the resourceVersion that the client says it has, which a new object has not; the
    store refuses that, after all others.
    """
    given = request.obj if terms.whole else kind_named(request.obj.kind).new(request.obj)
    obj = as_stored(given)
    metadata = obj.metadata
    name = metadata.name or metadata.generate_name
    key = f"{metadata.namespace}/{name}" if metadata.namespace else name
    about = About(CREATE, obj, defined=terms.row)
    obj = yield from admitted(about, terms)
    if isinstance(obj, Response):
        return obj
    if isinstance(obj, Service) and terms.in_full:
        return (yield from _with_addresses(evolve(about, obj=obj), key, now, terms, version))
    obj = yield from _found_good(about, obj, key, now, terms)
    if isinstance(obj, Response):
        return obj
    is_definition = isinstance(obj, CustomResourceDefinition) and terms.in_full
    answer: Response = yield from _stored(unaccepted(obj) if is_definition else obj, terms, version)
    if is_definition and answer.ok and not terms.dry_run:
        yield from establish(key_of(obj), now, terms)
    return answer


def _with_addresses(about: About, key: str, now: Moment, terms: Terms, version: int) -> Handler:
    """A Service is given its addresses, of late even one that is then refused, for that moment."""
    causes = tuple(causes_of_new(about.obj))
    is_early = any(cause.field.startswith(("spec.ip", "spec.clusterIP")) for cause in causes)
    if is_early or (causes and terms.release.looks_at_services_first):
        return invalid(Service.kind, key, causes)
    said = about.obj.metadata
    name = said.name or (said.generate_name and (yield NewName(said.generate_name)))
    asking = evolve(about.obj, metadata=evolve(said, name=name, creation_timestamp=now))
    given = yield from give_to(asking, None, terms)
    if isinstance(given, Response):
        return given
    good = yield from _found_good(about, given, key, now, terms)
    answer = good if isinstance(good, Response) else (yield from _stored(good, terms, version))
    if not answer.ok and not terms.dry_run:
        yield from give_back(given, terms.release)
    return answer


def _found_good(about: About, obj: Any, key: str, now: Moment, terms: Terms) -> Part:
    """The object as it begins, if it is valid and nobody refuses it; else the refusal."""
    metadata = obj.metadata
    name = metadata.name
    causes = (*causes_of_sent(obj, terms.api_version), *custom_causes(obj, None, terms))
    for cause in causes:
        if cause.field == "metadata.generateName":  # and so is the name that was made of it
            causes = (*causes, evolve(cause, field="metadata.name"))
    if not name and (not causes or (terms.in_full and metadata.generate_name)):
        name = yield NewName(metadata.generate_name)
        key = key.removesuffix(metadata.generate_name) + name if terms.in_full else key
    if causes:
        return invalid(obj.kind, key, causes)
    uid = yield NewUid()
    obj = as_created(obj, name, uid, now, terms)
    causes = tuple(new_selector_is_good(obj)) if isinstance(obj, Job) else ()
    if causes:
        return invalid(obj.kind, key, causes)
    why: Response | None = yield from refused(evolve(about, obj=obj), terms)
    if why is not None:
        return why
    return as_in_storage(prepared_for_create(obj, now), terms) if terms.in_full else obj


HAS_VERSION = "resourceVersion should not be set on objects to be created"


def _stored(obj: Any, terms: Terms, version: Revision) -> Handler:
    """Put the object where nothing is yet."""
    if version and not terms.dry_run:
        return Response(500, "", HAS_VERSION)
    if terms.dry_run:
        there = yield from read(store_key_of(obj))
        return (
            Response(201, obj=obj, resource_version=version)
            if there is None
            else exists(obj, there.value)
        )
    prepared = put_new(obj)
    result: TxnReply = yield prepared.txn
    if result.succeeded:
        return respond(prepared, result)
    (found,) = ranges_in(result)
    return exists(obj, found.kvs[0].value if found.kvs else None)


GATED = Condition(
    "PodScheduled",
    "False",
    reason="SchedulingGated",
    message="Scheduling is blocked due to non-empty scheduling gates",
)


def exists(obj: Any, there: Any) -> Response:
    """The name is taken; ``there``: by what, None when that is gone again."""
    is_going = there is not None and there.metadata.deletion_timestamp is not None
    return already_exists(obj.kind, key_of(obj), is_going)


def as_created(obj: Any, name: str, uid: str, now: Moment, terms: Terms = IN_WORLDS) -> Any:
    """The object as it begins: with what only the server gives."""
    row = kind_named(obj.kind)
    counted = row.has_generation and obj.kind not in terms.release.uncounted
    metadata = evolve(
        obj.metadata,
        name=name,
        uid=uid,
        generation=1
        if counted
        else obj.metadata.generation * (terms.in_full and not row.has_generation),
        creation_timestamp=now,
        deletion_timestamp=None,
        deletion_grace_period_seconds=None,
    )
    obj = evolve(obj, metadata=metadata)
    if isinstance(obj, Pod) and is_gated(obj):
        return evolve(obj, status=evolve(obj.status, conditions=(GATED,)))
    return with_own_selector(obj, terms.release.job_labels) if isinstance(obj, Job) else obj
