"""What each verb does to an object or a collection: from the route and the data to an answer.

Models ``apiserver/pkg/endpoints/handlers`` (get.go, create.go, update.go, patch.go, delete.go).
Rules of this file: one function a verb; what it does to the store is in the handlers that the
model's own clients use too.
"""

from __future__ import annotations

from typing import Any

from attrs import frozen

from wavetank.model.api.custom import CustomResource, CustomResourceDefinition
from wavetank.model.api.job_selector import as_read
from wavetank.model.api.kinds import store_key
from wavetank.model.api.meta import KubeObject
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.objects import as_stored
from wavetank.model.api.times import format_time
from wavetank.model.api.wire import Json, freeze, thaw
from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.asks import AllFromCache, FromCache, Part, read
from wavetank.model.apiserver.creation import create
from wavetank.model.apiserver.custom import merged_by, not_looked_at, struct_of_row
from wavetank.model.apiserver.definitions import delete_definition
from wavetank.model.apiserver.deletion import VERSION_IS_LOST, delete
from wavetank.model.apiserver.listing import list_data, listed, too_new
from wavetank.model.apiserver.managed_fields import track_update
from wavetank.model.apiserver.namespaces import delete_namespace
from wavetank.model.apiserver.options import (
    DeleteOptions,
    delete_options,
    is_version,
    list_options,
    version_of,
)
from wavetank.model.apiserver.patch import patched, patched_to_nonsense
from wavetank.model.apiserver.reading import Unreadable, parse, read_object
from wavetank.model.apiserver.release import Release
from wavetank.model.apiserver.rendering import (
    HttpResponse,
    as_named,
    failure,
    object_data,
    object_json,
    refusal,
    success,
)
from wavetank.model.apiserver.requests import Create, Delete, Removed, Response
from wavetank.model.apiserver.rewriting import Make, Wanted, rewrite
from wavetank.model.apiserver.routes import Route
from wavetank.model.apiserver.strategies import TEMPLATE_GENERATION
from wavetank.model.apiserver.terms import Terms
from wavetank.model.apiserver.warnings import warnings_on_create, warnings_on_update
from wavetank.model.apiserver.watch_cache import NO_OBJECTS, WatchCache
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Moment


@frozen
class Call:
    """A request that has found its way.

    ``route``: to what. ``query``: its parameters. ``body``, ``content_type``: as they came.
    ``now``: the server's clock, in seconds. ``release``: the server's. ``manager``: under which
    name the client owns the fields that it writes. ``admission``: who has a say in its writes.
    """

    route: Route
    query: FrozenMap[str, str]
    body: str
    content_type: str
    now: Moment
    release: Release
    manager: str
    admission: Admission = Admission()

    @property
    def terms(self) -> Terms:
        """On which it is handled."""
        row = self.route.row
        is_custom = row.cls is CustomResource
        return Terms(
            self.release,
            bool(self.query.get("dryRun")),
            in_full=True,
            whole=is_custom and not row.has_status,
            admission=self.admission,
            row=row if is_custom else None,
            api_version=self.route.api_version,
            now=self.now,
        )

    @property
    def unknown(self) -> str:
        """What happens to fields that the kind does not have."""
        return self.query.get("fieldValidation") or "Warn"


def tracked(call: Call, obj: Any, found: KeyValue | None = None) -> Any:
    """The object with ``managedFields``; ``found``: what is there before, None for a new one."""
    version, release = call.route.api_version, call.release
    live = None
    if found is not None:
        live = data_found(found, call)
    subresource = call.route.subresource if release.tracks_subresources else ""
    new = object_data(obj, 0, version, release)
    if obj.kind == Namespace.kind and obj.spec.finalizers == ("kubernetes",):  # the server's own
        new["spec"] = {} if live is None else live["spec"]
    if obj.kind == "DaemonSet" and (
        found is None or TEMPLATE_GENERATION in found.value.metadata.annotations
    ):
        new["metadata"].setdefault("annotations", {}).setdefault(TEMPLATE_GENERATION, "0")
    after = track_update(
        live,
        new,
        call.manager,
        merged_by(call.route.row, version),
        format_time(call.now),
        subresource,
        resets=release.tracks_subresources and not call.terms.whole,
    )
    return with_managers(obj, freeze(after["metadata"].get("managedFields")))


def data_found(found: KeyValue, call: Call) -> dict[str, Any]:
    """The JSON data of what is there, as this client sees it."""
    route, release = call.route, call.release
    version, schema = found.mod_revision, route.row.schema
    told = object_json(found.value, version, route.api_version, release, schema)
    data: dict[str, Any] = thaw(told)
    return data


def with_managers(obj: Any, managed: Json) -> Any:
    """The object with these ``managedFields``, None for none."""
    rest = obj.metadata.rest.discard("managedFields")
    if managed:
        rest = rest.set("managedFields", managed)
    return evolve(obj, metadata=evolve(obj.metadata, rest=rest))


def answered(call: Call, response: Response, warnings: tuple[str, ...] = ()) -> HttpResponse:
    """The answer with the object in it, or the refusal."""
    if not response.ok:
        causes = tuple(as_named(each, call.route, call.release) for each in response.causes)
        return refusal(call.route, evolve(response, causes=causes))
    row, version = call.route.row, call.route.api_version
    body = object_json(response.obj, response.resource_version, version, call.release, row.schema)
    if response.code == 201 and call.release.warns:
        warnings = (*warnings, *warnings_on_create(body))
    if call.body:
        warnings = (*warnings, *not_looked_at(row.schema, call.terms))
    texts = (each.replace('"', '\\"') for each in warnings)
    headers = {"Warning": ", ".join(f'299 - "{each}"' for each in texts)} if warnings else {}
    return HttpResponse(response.code, body, FrozenMap(headers))


def get_object(call: Call) -> Part:
    """GET of one object: as it is now, or as a cache has it that is new enough."""
    route, said = call.route, call.query.get("resourceVersion", "")
    kind = route.row.name
    if said:
        cache: WatchCache = yield AllFromCache()
        late = too_new(version_of(said, "resourceVersion", 500), cache.revision)
        if late is not None:
            return late
        cached = cache.objects.get(kind, NO_OBJECTS).get(route.key)
        if cached is None:
            return refusal(route, Response(404, "NotFound"))
        return answered(call, Response(200, "", "", cached.obj, cached.resource_version))
    found = yield from read(store_key(kind, route.key))
    if found is None:
        return refusal(route, Response(404, "NotFound"))
    return answered(call, Response(200, "", "", found.value, found.mod_revision))


def list_objects(call: Call) -> Part:
    """GET of a collection."""
    found = yield from listed(call.route, list_options(call.query, call.route))
    if isinstance(found, HttpResponse):
        return found
    return HttpResponse(200, freeze(list_data(call.route, found, call.release)))


def create_object(call: Call) -> Part:
    """POST to a collection."""
    data = parse(call.body)
    obj, warnings = read_object(data, call.route, call.unknown, call.body)
    obj = in_namespace(obj, call.route)
    missing = yield from no_namespace(call.route.namespace)
    if missing is not None:
        return missing
    request = Create(tracked(call, to_store(call.route.row.new(obj), is_new=True)))
    said: Any = (data.get("metadata") or {}).get("resourceVersion")
    version = int(said) if is_version(said) else 0  # what is no version is not looked at
    return answered(call, (yield from create(request, call.now, call.terms, version)), warnings)


OTHER_NAMESPACE = (
    "the namespace of the provided object does not match the namespace sent on the request"
)


def in_namespace(obj: Any, route: Route) -> Any:
    """The object in the namespace of the path. Raises :class:`Unreadable` if it says another."""
    said = obj.metadata.namespace
    if said not in ("", route.namespace) and route.row.namespaced:
        raise Unreadable(OTHER_NAMESPACE)
    return evolve(obj, metadata=evolve(obj.metadata, namespace=route.namespace))


def as_addressed(obj: Any, route: Route) -> Any:
    """The object in the namespace of the path, if it has the name there, too (``checkName``)."""
    if obj.metadata.name != route.name:
        raise Unreadable(
            f"the name of the object ({obj.metadata.name}) does not match the name on the URL "
            f"({route.name})"
        )
    return in_namespace(obj, route)


_ALWAYS_THERE = ("default", "kube-system", "kube-public", "kube-node-lease")


def no_namespace(namespace: str) -> Part:
    """The refusal of a request for a namespace that is not there, None when it is."""
    if not namespace or namespace in _ALWAYS_THERE:
        return None
    cached = yield FromCache(Namespace.kind, namespace)
    if cached is None and (yield from read(store_key(Namespace.kind, namespace))) is None:
        details = {"name": namespace, "kind": "namespaces"}
        return failure(404, f'namespaces "{namespace}" not found', details=details)
    return None


def said_version(data: Any) -> int:
    """The resourceVersion in an object's data, 0 for none. Raises :class:`Unreadable`."""
    said = data["metadata"].get("resourceVersion")
    return version_of(said, "metadata.resourceVersion", 500)


# -- changes ------------------------------------------------------------------------------------


def to_store(obj: Any, *, is_new: bool = False) -> Any:
    """What a client has sent, with its defaults."""
    sent = as_stored(obj if is_new else as_read(obj))
    if obj.kind == "Pod" and "qosClass" not in obj.status.rest:  # given when it is created
        return evolve(sent, status=evolve(sent.status, rest=sent.status.rest.discard("qosClass")))
    return sent


def rewrite_object(call: Call, make: Make) -> Part:
    """The answer to a change of what the call is about, and the warnings about its outcome."""
    route, generations = call.route, []

    def made(found: KeyValue) -> Wanted | Response:
        generations.append(found.value.metadata.generation)
        return make(found)

    answer = yield from rewrite(route.row.name, route.key, made, call.terms, route.subresource)
    if not answer.ok or not call.release.warns or answer.obj.metadata.generation in generations:
        return answer, ()
    told = object_json(answer.obj, answer.resource_version, route.api_version, call.release)
    return answer, tuple(warnings_on_update(told))


def replace_object(call: Call) -> Part:
    """PUT of an object or of its status; of some kinds it makes the object."""
    route, data = call.route, parse(call.body)
    obj, warnings = read_object(data, route, call.unknown, call.body)
    obj = as_addressed(obj, route)
    sent = to_store(obj)
    if route.subresource == "finalize" and not (data.get("spec") or {}).get("finalizers"):
        sent = evolve(sent, spec=evolve(sent.spec, finalizers=()))

    def make(found: KeyValue) -> Wanted:
        return Wanted(tracked(call, sent, found), said_version(data), sent.metadata.uid)

    answer, more = yield from rewrite_object(call, make)
    if answer.code == 404:
        return (yield from _replace_nothing(call, obj))
    return answered(call, answer, (*warnings, *more))


def _replace_nothing(call: Call, obj: KubeObject) -> Part:
    """PUT where there is no object."""
    route = call.route
    early = route.row.kind == "Service" and call.release.looks_at_services_first
    early = early and not route.subresource
    is_compared = route.row.made_by_update or call.release.compares_with_nothing
    if obj.metadata.uid and is_compared and not early:
        why = f"it is not there, with uid {obj.metadata.uid} or any other"
        return refusal(route, Response(409, "Conflict", f"{route.row.kind} {route.key}: {why}"))
    if early or not route.row.made_by_update:
        return refusal(route, Response(404, "NotFound"))
    missing = yield from no_namespace(route.namespace)
    if missing is not None:
        return missing
    new = tracked(call, as_stored(route.row.new(obj)))
    return answered(call, (yield from create(Create(new), call.now, call.terms)))


def patch_object(call: Call) -> Part:
    """PATCH of an object or of its status."""
    route, patch = call.route, parse(call.body)
    row = route.row
    warnings: list[str] = []

    def make(found: KeyValue) -> Wanted | Response:
        before = data_found(found, call)
        after = patched(before, patch, call.content_type, struct_of_row(row, route.api_version))
        if call.release.leaves_nulls and "strategic" in call.content_type:
            after = _with_nulls(before, after, patch)
        try:
            obj, warnings[:] = read_object(after, route, call.unknown, call.body)
        except Unreadable as error:
            raise patched_to_nonsense(str(error)) from None
        sent = tracked(call, to_store(as_addressed(obj, route)), found)
        return Wanted(sent, said_version(after))

    answer, more = yield from rewrite_object(call, make)
    return answered(call, answer, (*warnings, *more))


def _with_nulls(before: Any, after: Any, patch: Any) -> Any:
    """What an older release made of nulls where nothing was to be deleted: they stayed.

    A label that is null becomes one without a value.
    """
    if not isinstance(after, dict) or "$patch" in patch:
        return after
    out = dict(after)
    for key, value in patch.items():
        if isinstance(value, dict) and not key.startswith("$"):
            was = before.get(key)
            there = isinstance(was, dict)
            out[key] = _with_nulls(was, after.get(key), value) if there else value
    return out


# -- deletions ----------------------------------------------------------------------------------


def delete_object(call: Call) -> Part:
    """DELETE of an object."""
    options = delete_options(call.query, parse(call.body) if call.body else None)
    return (yield from _deleted(call, call.route, options))


def _deleted(call: Call, route: Route, options: DeleteOptions) -> Part:
    kind, row = route.row.name, route.row
    request = Delete(
        kind, route.key, options.uid, options.version, options.grace, options.propagation
    )
    terms = evolve(call.terms, dry_run=options.dry_run)  # with a body, the query does not count
    if kind == Namespace.kind:
        answer = yield from delete_namespace(request, call.now, terms)
    elif kind == CustomResourceDefinition.kind:
        answer = yield from delete_definition(request, call.now, terms)
    else:
        answer = yield from delete(request, call.now, terms)
    if not answer.ok:
        is_early = answer.reason == "Conflict" and VERSION_IS_LOST not in answer.message
        return refusal(
            route,
            answer,
            of_kind=is_early and kind not in (CustomResourceDefinition.kind, Namespace.kind),
        )
    is_service = kind == "Service" and call.release.looks_at_services_first
    if is_service or (isinstance(answer, Removed) and not row.returns_deleted):
        details = {"name": route.name, "group": route.group, "kind": row.plural}
        details["uid"] = answer.obj.metadata.uid
        return success(200, {key: value for key, value in details.items() if value})
    is_accepted = options.cascades and not isinstance(answer, Removed)
    return answered(call, evolve(answer, code=202) if is_accepted else answer)


def delete_collection(call: Call) -> Part:
    """DELETE of a collection: one after the other, each as it is then."""
    options = delete_options(call.query, parse(call.body) if call.body else None)
    route = call.route
    found = yield from listed(route, list_options(call.query, route))
    if isinstance(found, HttpResponse):
        return found
    for kv in found.found:
        metadata = kv.value.metadata
        one = evolve(route, name=metadata.name)
        answer = yield from _deleted(call, one, options)
        if not answer.ok and answer.code != 404:
            return answer
        if call.release.shares_grace and answer.ok:
            before = metadata.deletion_grace_period_seconds
            if before is None or (before and options.grace is None):
                given = answer.body["metadata"].get("deletionGracePeriodSeconds")
                options = evolve(options, grace=given)
    return HttpResponse(200, freeze(list_data(route, found, call.release)))
