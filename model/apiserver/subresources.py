"""Parts of objects that have an address of their own: scale, binding, eviction, finalize.

Models the ``ScaleREST`` of apps/v1, ``BindingREST`` and ``EvictionREST`` (pkg/registry). Rules of
this file: data to typed requests and back; what these do stands where the model's own clients use
it.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.api.kinds import store_key
from wavetank.model.api.pod import Pod
from wavetank.model.api.times import format_time
from wavetank.model.api.wire import freeze
from wavetank.model.apiserver.admission.lifecycle import namespace_refuses
from wavetank.model.apiserver.apply import Conflicts, apply
from wavetank.model.apiserver.asks import Part, read
from wavetank.model.apiserver.change import bound, why_not_expected
from wavetank.model.apiserver.errors import conflict, invalid
from wavetank.model.apiserver.eviction import SEVERAL, evict
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.managed_fields import track_update
from wavetank.model.apiserver.options import delete_options, flag_in
from wavetank.model.apiserver.patch import APPLY_PATCH, patched, patched_to_nonsense
from wavetank.model.apiserver.reading import Unreadable, parse
from wavetank.model.apiserver.rendering import HttpResponse, failure, refusal, success
from wavetank.model.apiserver.requests import Bind, Delete, Evict, Response, Told
from wavetank.model.apiserver.rewriting import Wanted, rewrite
from wavetank.model.apiserver.routes import Route
from wavetank.model.apiserver.scaling import (
    SPEC,
    owners_after_scale,
    owners_of_scale,
    scale_data,
    scaled,
    with_replicas,
)
from wavetank.model.apiserver.transaction import Prepared
from wavetank.model.apiserver.verbs import (
    OTHER_NAMESPACE,
    Call,
    data_found,
    said_version,
    with_managers,
)
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap


def body_of(data: Any, kind: str, route: Route) -> Mapping[str, Any]:
    """The body of such a request, of this kind and about this object. Raises ``Unreadable``."""
    if not isinstance(data, dict) or data.get("kind", kind) != kind:
        raise Unreadable(f"expected a {kind}")
    metadata = part(data, "metadata")
    if metadata.get("namespace") not in (None, "", route.namespace):
        raise Unreadable(OTHER_NAMESPACE)
    if metadata.get("name") != route.name:
        raise Unreadable(f"name in URL does not match name in {kind} object")
    return data


def part(data: Mapping[str, Any], key: str) -> Mapping[str, Any]:
    """A struct within the data, empty where it is not there. Raises ``Unreadable``."""
    found = data.get(key)
    if found is None:
        return {}
    if not isinstance(found, dict):
        raise Unreadable(f"{key}: expected an object")
    return found


# -- the requests -------------------------------------------------------------------------------


def get_scale(call: Call) -> Part:
    """GET of a workload's scale."""
    found = yield from read(store_key(call.route.row.name, call.route.key))
    if found is None:
        route = call.route if call.release.misses_scales else evolve(call.route, subresource="")
        return refusal(route, Response(404, "NotFound"))
    return _told(call, found.value, found.mod_revision)


def _told(call: Call, obj: Any, version: int) -> HttpResponse:
    """The Scale of an object; a custom one may say nothing of it."""
    schema = call.route.row.schema
    if scaled(obj, schema).wanted is None:
        path = "" if schema is None else schema.scale.get(SPEC, "")
        why = f'Internal error occurred: the spec replicas field "{path}" does not exist'
        return failure(500, why, "InternalError", causes=(Cause("", "", why),))
    return HttpResponse(200, freeze(scale_data(obj, version, schema)))


def write_scale(call: Call) -> Part:
    """PUT or PATCH of a workload's scale: its replicas change, and nothing else."""
    route, given = call.route, parse(call.body)
    schema = route.row.schema
    is_patch = call.content_type.partition(";")[0].endswith(_PATCHES)

    def make(found: KeyValue) -> Wanted | Response:
        live, data, now = data_found(found, call), given, format_time(call.now)
        before = owners_of_scale(scale_data(found.value, found.mod_revision, schema), live, schema)
        is_apply = call.content_type.startswith(APPLY_PATCH)
        if is_apply:
            force = flag_in(call.query, "force")
            data = apply(before, given, call.manager, force, _SCALE, now, "scale")
            if isinstance(data, Conflicts):
                return Told(data.code, data.reason, data.message, causes=data.causes)
        elif is_patch:
            data = patched(before, given, call.content_type, _SCALE)
        data = body_of(data, "Scale", route)
        metadata, replicas = part(data, "metadata"), part(data, "spec").get("replicas") or 0
        if type(replicas) is not int:
            what = "spec.replicas: expected a whole number"
            raise patched_to_nonsense(what) if is_patch else Unreadable(what)
        if replicas < 0 and schema is None:
            cause = Cause("spec.replicas", INVALID, "must be greater than or equal to 0")
            return invalid("Scale", route.key, (cause,))
        obj = with_replicas(found.value, replicas, schema)
        if call.release.tracks_subresources:
            after: Any = before | {"spec": {"replicas": replicas} if replicas else {}}
            after = (
                data
                if is_apply
                else track_update(before, after, call.manager, _SCALE, now, "scale")
            )
            obj = with_managers(obj, freeze(owners_after_scale(after, live, schema)))
        version = said_version(data) or found.mod_revision
        return Wanted(obj, version, metadata.get("uid", ""))

    answer = yield from rewrite(route.row.name, route.key, make, call.terms)
    if answer.message.startswith("Scale "):
        route = evolve(route, row=evolve(route.row, kind="Scale"), api_version="autoscaling/v1")
    if not answer.ok:
        return refusal(evolve(route, subresource=""), answer)
    return _told(call, answer.obj, answer.resource_version)


_SCALE = "autoscaling/v1/Scale"
_PATCHES = ("patch+json", "patch+yaml")


def bind_pod(call: Call, *, of_any_uid: bool = False) -> Part:
    """POST to a pod's binding; ``of_any_uid``: to its namespace, where the uid is not read."""
    route = call.route
    refused = yield from namespace_refuses(Pod.kind, route.namespace, route.name)
    if refused is not None:
        return refusal(evolve(route, subresource=""), refused)
    data = body_of(parse(call.body), "Binding", route)
    target = part(data, "target")
    if target.get("kind") not in (None, "", "Node") or not target.get("name"):
        return failure(500, "target.name: the name of a Node is required")
    about, request = part(data, "metadata"), Bind(route.key, str(target["name"]))
    notes = {key: str(value) for key, value in part(about, "annotations").items()}

    def decide(found: KeyValue) -> Prepared | Response:
        uid = "" if of_any_uid else about.get("uid", "")
        why = why_not_expected(found, uid, said_version(data) or None)
        if why is not None:
            return conflict(Pod.kind, route.key, f"{_PRECONDITION}: {why}")
        was = found.value.metadata
        noted = evolve(was, annotations=FrozenMap({**was.annotations, **notes}))
        pod = evolve(found.value, metadata=noted)
        return bound(evolve(found, value=pod), request, call.now, call.terms)

    answer = yield from guaranteed_update(Pod.kind, route.key, decide, call.terms)
    if answer.code == 404 or _PRECONDITION in answer.message:
        route = evolve(route, subresource="")
    return success(201) if answer.ok else refusal(route, answer)


_PRECONDITION = "Precondition failed"


def path_of_binding(path: str, body: str) -> str:
    """Where a Binding goes that is posted to its namespace, as older schedulers do it."""
    data = parse(body)
    name = part(data, "metadata").get("name") if isinstance(data, dict) else None
    if not isinstance(name, str) or not name or "/" in name:
        raise Unreadable("expected a Binding with the name of its pod")
    return f"{path.removesuffix('bindings')}pods/{name}/binding"


def evict_pod(call: Call) -> Part:
    """POST to a pod's eviction."""
    route = evolve(call.route, subresource="")
    refused = yield from namespace_refuses(Pod.kind, route.namespace, route.name)
    if refused is not None:
        return refusal(route, refused)
    data = body_of(parse(call.body), "Eviction", route)
    options = delete_options(call.query, dict(part(data, "deleteOptions")))
    terms = evolve(call.terms, dry_run=options.dry_run or call.terms.dry_run)
    how = Delete(
        Pod.kind, route.key, options.uid, options.version, options.grace, options.propagation
    )
    answer = yield from evict(Evict(route.key), call.now, terms, how)
    if answer.message.startswith("PodDisruptionBudget ") and answer.code == 403:
        name, _, why = answer.message.partition(" ")[2].partition(": ")
        details = {"name": name, "group": "policy", "kind": "poddisruptionbudget"}
        return failure(
            403, f'poddisruptionbudget.policy "{name}" is forbidden: {why}', "Forbidden", details
        )
    if answer.message == SEVERAL:
        return failure(500, SEVERAL)
    return success(201) if answer.ok else refusal(route, answer, of_kind=answer.code == 409)
