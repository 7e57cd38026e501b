"""Object creation: name generation, UIDs, defaulting and validation.

Models ``Store.Create`` (apiserver/pkg/registry/generic/registry/store.go) and ``BeforeCreate``. A
rejection is returned as a response. A new object starts with an empty status, except for a Node,
which its kubelet registers with one. Mutating admission runs first; validating admission runs once
the object is known to be valid.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.batch import Job
from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.devices import CLAIM_KINDS, admin_access_causes
from wavetank.model.api.job_selector import new_selector_is_good, with_own_selector
from wavetank.model.api.kinds import causes_of_new, kind_named, store_key, store_key_of
from wavetank.model.api.label_keys import with_label_keys
from wavetank.model.api.meta import Condition, key_of
from wavetank.model.api.object_codec import as_stored
from wavetank.model.api.pod import Pod, is_gated
from wavetank.model.api.service import Service
from wavetank.model.apiserver.admission.attributes import CREATE, About
from wavetank.model.apiserver.admission.chain import admitted, refused
from wavetank.model.apiserver.crd_lifecycle import establish, unaccepted
from wavetank.model.apiserver.custom_resources import as_in_storage, custom_causes
from wavetank.model.apiserver.effects import Handler, NewName, NewUid, Part, read
from wavetank.model.apiserver.errors import already_exists, invalid
from wavetank.model.apiserver.handler_options import IN_WORLDS, Terms
from wavetank.model.apiserver.requests import Create, Response
from wavetank.model.apiserver.service_allocation import give_back, give_to
from wavetank.model.apiserver.strategies import prepared_for_create
from wavetank.model.apiserver.strict_validation import causes_of_sent
from wavetank.model.apiserver.transaction import put_new, respond
from wavetank.model.etcd.requests import TxnReply, ranges_in
from wavetank.model.evolve import evolve
from wavetank.model.semantic_types import Moment, Revision


def create(
    request: Create,
    now: Moment,
    terms: Terms = IN_WORLDS,
    version: Revision = 0,
    denied: Response | None = None,
) -> Handler:
    """Create the object if it is valid and its name is free.

    ``version`` is the resourceVersion that the client sent, which a new object must not have. The
    storage layer rejects it, after all other checks. ``denied`` is the response to a valid object
    if the user may not create it.
    """
    given = request.obj if terms.whole else kind_named(request.obj.kind).new(request.obj)
    obj = as_stored(given)
    about = About(CREATE, obj, defined=terms.row)
    obj = yield from admitted(about, terms)
    if isinstance(obj, Response):
        return obj
    if terms.in_full:  # otherwise a rejected object does not consume a generated name
        obj = yield from _named(obj)
    if isinstance(obj, Service) and terms.in_full:
        return (yield from _with_addresses(evolve(about, obj=obj), now, terms, version, denied))
    obj = yield from _found_good(about, obj, now, terms, denied)
    if isinstance(obj, Response):
        return obj
    is_definition = isinstance(obj, CustomResourceDefinition) and terms.in_full
    response: Response = yield from _stored(
        unaccepted(obj) if is_definition else obj, terms, version
    )
    if is_definition and response.ok and not terms.dry_run:
        yield from establish(key_of(obj), now, terms)
    return response


def _named(obj: Any) -> Part:
    metadata = obj.metadata
    if metadata.name or not metadata.generate_name:
        return obj
    name = yield NewName(metadata.generate_name[:LONGEST_PREFIX])
    return evolve(obj, metadata=evolve(metadata, name=name))


LONGEST_PREFIX = 58
"""Maximum number of characters of ``generateName`` used in a generated name."""


def _with_addresses(
    about: About, now: Moment, terms: Terms, version: int, denied: Response | None
) -> Handler:
    """Create a Service with its addresses, and release them if the Service is rejected.

    Recent releases allocate before they validate, so an invalid Service holds addresses briefly.
    """
    causes = tuple(causes_of_new(about.obj)) if terms.release.looks_at_services_first else ()
    if causes:
        return invalid(Service.kind, key_of(about.obj), causes)
    service = evolve(about.obj, metadata=evolve(about.obj.metadata, creation_timestamp=now))
    allocated = yield from give_to(service, None, terms)
    if isinstance(allocated, Response):
        return allocated
    validated = yield from _found_good(about, allocated, now, terms, denied)
    response = (
        validated
        if isinstance(validated, Response)
        else (yield from _stored(validated, terms, version))
    )
    if not response.ok:
        yield from give_back(allocated, terms)
    return response


def _found_good(about: About, obj: Any, now: Moment, terms: Terms, denied: Response | None) -> Part:
    """Validate and admit the object; return it ready to store, or the rejection."""
    gates = terms.admission.disabled_gates
    causes = (*causes_of_sent(obj, terms.api_version, gates), *custom_causes(obj, None, terms))
    if obj.kind in CLAIM_KINDS and terms.api_version:
        namespace = yield from read(store_key("Namespace", obj.metadata.namespace))
        labels = namespace.value.metadata.labels if namespace else {}
        causes += tuple(admin_access_causes(obj, labels))
    metadata = obj.metadata
    if causes:
        return invalid(
            obj.kind, key_of(obj) + ("" if metadata.name else metadata.generate_name), causes
        )
    obj = as_created((yield from _named(obj)), (yield NewUid()), now, terms)
    causes = tuple(new_selector_is_good(obj)) if isinstance(obj, Job) else ()
    if causes:
        return invalid(obj.kind, key_of(obj), causes)
    rejection: Response | None = denied or (yield from refused(evolve(about, obj=obj), terms))
    if rejection is not None:
        return rejection
    return as_in_storage(prepared_for_create(obj, now), terms) if terms.in_full else obj


HAS_VERSION = "resourceVersion should not be set on objects to be created"


def _stored(obj: Any, terms: Terms, version: Revision) -> Handler:
    """Write the object to etcd if its key does not exist."""
    if terms.dry_run:
        existing = yield from read(store_key_of(obj))
        return (
            Response(201, obj=obj, resource_version=version)
            if existing is None
            else exists(obj, existing.value)
        )
    if version:
        return Response(500, "", HAS_VERSION)
    prepared = put_new(obj)
    result: TxnReply = yield prepared.txn
    if result.succeeded:
        return respond(prepared, result)
    (found,) = ranges_in(result)
    return exists(obj, found.kvs[0].value)


GATED = Condition(
    "PodScheduled",
    "False",
    reason="SchedulingGated",
    message="Scheduling is blocked due to non-empty scheduling gates",
)


def exists(obj: Any, there: Any) -> Response:
    """Return the AlreadyExists response; ``there`` is the existing object."""
    is_terminating = there.metadata.deletion_timestamp is not None
    return already_exists(obj.kind, key_of(obj), is_terminating)


def as_created(obj: Any, uid: str, now: Moment, terms: Terms = IN_WORLDS) -> Any:
    """Return the new object with the fields that the server sets on creation."""
    row = kind_named(obj.kind)
    counted = row.has_generation and obj.kind not in terms.release.uncounted
    metadata = evolve(
        obj.metadata,
        uid=uid,
        generation=1 if counted else obj.metadata.generation * terms.in_full,
        creation_timestamp=now,
        deletion_timestamp=None,
        deletion_grace_period_seconds=None,
    )
    obj = evolve(obj, metadata=metadata)
    if isinstance(obj, Pod):
        obj = with_label_keys(obj)
        return evolve(obj, status=evolve(obj.status, conditions=(GATED,))) if is_gated(obj) else obj
    return with_own_selector(obj, terms.release.job_labels) if isinstance(obj, Job) else obj
