"""HTTP handlers for the scale, binding and eviction subresources.

Models the ``ScaleREST`` of apps/v1, ``BindingREST`` and ``EvictionREST`` (pkg/registry). These
handlers convert between JSON data and typed requests; the logic itself is shared with the simulated
clients.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.kinds import store_key
from wavetank.model.api.pod import Pod
from wavetank.model.api.times import format_time
from wavetank.model.apiserver.admission.chain import weighed_post
from wavetank.model.apiserver.admission.lifecycle import namespace_refuses
from wavetank.model.apiserver.apply import Conflicts, apply
from wavetank.model.apiserver.body_decoding import Unreadable, parse
from wavetank.model.apiserver.effects import Part, read
from wavetank.model.apiserver.errors import conflict, invalid
from wavetank.model.apiserver.eviction import SEVERAL, evict
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.http_update import Wanted, rewrite
from wavetank.model.apiserver.managed_fields import track_update
from wavetank.model.apiserver.options import delete_options, flag_in
from wavetank.model.apiserver.patch import APPLY_PATCH, patched, patched_to_nonsense
from wavetank.model.apiserver.rendering import HttpResponse, failure, refusal, success
from wavetank.model.apiserver.requests import Bind, Delete, Evict, Response, Told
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
from wavetank.model.apiserver.updates import bound, why_not_expected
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
    """Check a subresource body's kind, name and namespace, and return it. Raises ``Unreadable``."""
    if not isinstance(data, dict) or data.get("kind", kind) != kind:
        raise Unreadable(f"expected a {kind}")
    metadata = part(data, "metadata")
    if metadata.get("namespace") not in (None, "", route.namespace):
        raise Unreadable(OTHER_NAMESPACE)
    if metadata.get("name") != route.name:
        raise Unreadable(f"name in URL does not match name in {kind} object")
    return data


def part(data: Mapping[str, Any], key: str) -> Mapping[str, Any]:
    """Return a nested object, or an empty one if it is absent. Raises ``Unreadable``."""
    found = data.get(key)
    if found is None:
        return {}
    if not isinstance(found, dict):
        raise Unreadable(f"{key}: expected an object")
    return found


# -- handlers -----------------------------------------------------------------------------------


def get_scale(call: Call) -> Part:
    """Handle a GET of a workload's scale."""
    found = yield from read(store_key(call.route.row.name, call.route.key))
    if found is None:
        route = call.route if call.release.misses_scales else evolve(call.route, subresource="")
        return refusal(route, Response(404, "NotFound"))
    return _told(call, found.value, found.mod_revision)


def _told(call: Call, obj: Any, version: int) -> HttpResponse:
    """Respond with the object's Scale, or with 500 if a custom resource has no replicas field."""
    schema = call.route.row.schema
    if scaled(obj, schema).wanted is None:
        path = "" if schema is None else schema.scale.get(SPEC, "")
        why = f'Internal error occurred: the spec replicas field "{path}" does not exist'
        return failure(500, why, "InternalError", causes=(Cause("", "", why),))
    return HttpResponse(200, freeze(scale_data(obj, version, schema)))


def write_scale(call: Call) -> Part:
    """Handle a PUT or PATCH of a workload's scale, which changes only its replica count."""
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
            message = "spec.replicas: expected a whole number"
            raise patched_to_nonsense(message) if is_patch else Unreadable(message)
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

    response = yield from rewrite(route.row.name, route.key, make, call.terms)
    if response.message.startswith("Scale "):
        route = evolve(route, row=evolve(route.row, kind="Scale"), api_version="autoscaling/v1")
    if not response.ok:
        return refusal(evolve(route, subresource=""), response)
    return _told(call, response.obj, response.resource_version)


_SCALE = "autoscaling/v1/Scale"
_PATCHES = ("patch+json", "patch+yaml")


def bind_pod(call: Call, *, of_any_uid: bool = False) -> Part:
    """Handle a POST to a pod's binding.

    ``of_any_uid`` is true for a POST to the namespace's ``bindings``, which ignores the UID.
    """
    route = call.route
    rejection = yield from namespace_refuses(Pod.kind, route.namespace, route.name)
    if rejection is not None:
        return refusal(evolve(route, subresource=""), rejection)
    data = body_of(parse(call.body), "Binding", route)
    target = part(data, "target")
    if target.get("kind") not in (None, "", "Node") or not target.get("name"):
        return failure(500, "target.name: the name of a Node is required")
    if rejection := (yield from weighed_post(route.key, "binding", call.terms)):
        return refusal(route, rejection)
    metadata, request = part(data, "metadata"), Bind(route.key, str(target["name"]))
    annotations = {key: str(value) for key, value in part(metadata, "annotations").items()}

    def decide(found: KeyValue) -> Prepared | Response:
        uid = "" if of_any_uid else metadata.get("uid", "")
        why = why_not_expected(found, uid, said_version(data) or None)
        if why is not None:
            return conflict(Pod.kind, route.key, f"{_PRECONDITION}: {why}")
        old = found.value.metadata
        annotated = evolve(old, annotations=FrozenMap({**old.annotations, **annotations}))
        pod = evolve(found.value, metadata=annotated)
        return bound(evolve(found, value=pod), request, call.now, call.terms)

    response = yield from guaranteed_update(Pod.kind, route.key, decide, call.terms)
    if response.code == 404 or _PRECONDITION in response.message:
        route = evolve(route, subresource="")
    return success(201) if response.ok else refusal(route, response)


_PRECONDITION = "Precondition failed"


def path_of_binding(path: str, body: str) -> str:
    """Return the pod's path for a Binding posted to its namespace, as older schedulers do."""
    data = parse(body)
    name = part(data, "metadata").get("name") if isinstance(data, dict) else None
    if not isinstance(name, str) or not name or "/" in name:
        raise Unreadable("expected a Binding whose metadata.name is the pod's name")
    return f"{path.removesuffix('bindings')}pods/{name}/binding"


def evict_pod(call: Call) -> Part:
    """Handle a POST to a pod's eviction."""
    route = evolve(call.route, subresource="")
    rejection = yield from namespace_refuses(Pod.kind, route.namespace, route.name)
    if rejection is not None:
        return refusal(route, rejection)
    data = body_of(parse(call.body), "Eviction", route)
    options = delete_options(call.query, dict(part(data, "deleteOptions")))
    terms = evolve(call.terms, dry_run=options.dry_run or call.terms.dry_run)
    if rejection := (yield from weighed_post(route.key, "eviction", terms)):
        return refusal(route, rejection)
    deletion = Delete(
        Pod.kind, route.key, options.uid, options.version, options.grace, options.propagation
    )
    response = yield from evict(Evict(route.key), call.now, terms, deletion)
    if response.message.startswith("PodDisruptionBudget ") and response.code == 403:
        name, _, why = response.message.partition(" ")[2].partition(": ")
        details = {"name": name, "group": "policy", "kind": "poddisruptionbudget"}
        return failure(
            403, f'poddisruptionbudget.policy "{name}" is forbidden: {why}', "Forbidden", details
        )
    if response.message == SEVERAL:
        return failure(500, SEVERAL)
    return success(201) if response.ok else refusal(route, response, of_kind=response.code == 409)
