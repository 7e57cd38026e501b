"""Calls to real admission webhooks: builds the review and applies the recorded response.

Models the dispatchers in ``apiserver/pkg/admission/plugin/webhook``. Unlike a simulated webhook, a
real one gets the object as a client would see it, in the API version that its rules name.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.causes import Cause
from wavetank.model.api.codec import Undecodable
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.json_mapping import Rest, freeze
from wavetank.model.api.json_text import json_object, json_value
from wavetank.model.api.kinds import store_key_of
from wavetank.model.api.meta import key_of
from wavetank.model.api.object_codec import as_stored
from wavetank.model.api.rbac import ADMINISTRATOR, AUTHENTICATED
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.apiserver.admission import webhook_requests as hooks
from wavetank.model.apiserver.admission.attributes import CREATE, DELETE, About
from wavetank.model.apiserver.admission.lifecycle import definition_of
from wavetank.model.apiserver.admission.recorded_replies import (
    CONDITION_ERROR,
    SCALE,
    Callout,
    Recorded,
    WebhookReply,
    call_out,
)
from wavetank.model.apiserver.admission.simulated_webhooks import Verdict
from wavetank.model.apiserver.body_decoding import Unreadable, read_object
from wavetank.model.apiserver.effects import Part, read
from wavetank.model.apiserver.handler_options import Terms
from wavetank.model.apiserver.json_patch import json_patch
from wavetank.model.apiserver.options import query_of
from wavetank.model.apiserver.patch_errors import Unpatchable
from wavetank.model.apiserver.real_conversion import converted, row_in
from wavetank.model.apiserver.rendering import object_data
from wavetank.model.apiserver.requests import Response, Told
from wavetank.model.apiserver.routes import Route
from wavetank.model.apiserver.scaling import scale_data, with_replicas
from wavetank.model.evolve import evolve

_SCALE_KIND = {"group": "autoscaling", "version": "v1", "kind": "Scale"}
_OPTIONS = ("fieldManager", "fieldValidation", "propagationPolicy")


def called(hook: Rest, about: About, terms: Terms, phase: str) -> Part:
    """Call a matching webhook. Return the object with its patch applied, or a rejection."""
    recorded = terms.admission.others
    assert isinstance(recorded, Recorded)
    name, about = text_of(hook, "name"), recorded.as_requested(about) or about
    stored = None if about.old is None else (yield from read(store_key_of(about.old)))
    revision = 0 if stored is None else stored.mod_revision
    subject = about.subject.kind + (f" {key_of(about.old)}" if about.old else "")
    call = (f"{phase} {subject} with {text_of(hook, hooks.OWNER)}/{name}", revision)
    versions = yield from hooks.equivalent_versions(hook, about, terms)
    version = next(each for each in versions if hooks.has_rule_for(hook, about, (each,)))
    seen = yield from _in_version(about, version, recorded, call)
    if recorded.missing((call,)):
        request = _request(seen, terms, version, versions[0], revision)
        request |= _as_sent(about, terms, recorded)
        yield from call_out(Callout(phase, hook, freeze(request), (call,)))
    (reply,) = recorded.replies_to((call,))
    if reply.failure and text_of(hook, "failurePolicy") != "Ignore":
        if reply.failure.startswith(CONDITION_ERROR):
            return about.refused(reply.failure.removeprefix(CONDITION_ERROR))
        return hooks.internal_error(f'failed calling webhook "{name}": {reply.failure}')
    if reply.denial:
        return _denied(name, reply)
    if not reply.body or about.subresource in hooks.POSTED:
        return about.obj
    if about.operation == DELETE:
        return hooks.patched_deletion(name)
    patched = _patched(seen, terms, version, revision, reply)
    if isinstance(patched, Response) or seen is about:
        return patched
    back = (f"result of {call[0]}", revision)
    result = yield from _in_version(
        evolve(seen, obj=patched, old=None), versions[0], recorded, back
    )
    return result.obj


def _in_version(about: About, version: str, recorded: Recorded, call: tuple[str, int]) -> Part:
    """Return the attributes with custom resources converted to another version of their kind."""
    is_custom = isinstance(about.subject, CustomResource) and about.subresource != SCALE
    if not is_custom or about.row.api_version == version:
        return about
    definition = yield from definition_of(about.row)
    row = row_in(definition, version.rpartition("/")[2])
    fields = {name: obj for name, obj in (("obj", about.obj), ("old", about.old)) if obj}
    wanted = [
        (f"{name} for {call[0]}", call[1], evolve(obj, api_version=about.row.api_version))
        for name, obj in fields.items()
    ]
    objects = yield from converted(definition, row, wanted, recorded)
    return evolve(about, defined=row, **dict(zip(fields, objects, strict=True)))


def _data(obj: Any, about: About, terms: Terms, version: str, revision: int) -> dict[str, Any]:
    if about.subresource == SCALE:
        return scale_data(obj, revision, about.row.schema)
    return object_data(obj, revision, version, terms.release, about.row.schema)


def _request(
    about: About, terms: Terms, version: str, requested: str, revision: int
) -> dict[str, Any]:
    """Return the ``request`` of the AdmissionReview, for a webhook that takes this apiVersion."""
    request = dict(hooks.review_of(about, terms.dry_run))
    for field in ("kind", "resource"):
        base = request[field]
        for key, api_version in ((field, version), (f"request{field.title()}", requested)):
            group, _, number = api_version.rpartition("/")
            is_posted = field == "kind" and about.subresource in hooks.POSTED
            request[key] = base if is_posted else {**base, "group": group, "version": number}
    if about.subresource == SCALE:
        request["kind"] = request["requestKind"] = _SCALE_KIND
    if about.subresource:
        request["requestSubResource"] = about.subresource
    if about.subject.kind == "Namespace":
        request["namespace"] = request["name"]
    for field, obj in (("object", about.obj), ("oldObject", about.old)):
        if obj is not None and about.subresource not in hooks.POSTED:
            request[field] = _data(obj, about, terms, version, revision)
    user = terms.user or evolve(ADMINISTRATOR, groups=(*ADMINISTRATOR.groups, AUTHENTICATED))
    request["userInfo"] = {"username": user.name, "groups": list(user.groups)}
    return {key: value for key, value in request.items() if value != ""}


def _as_sent(about: About, terms: Terms, recorded: Recorded) -> dict[str, Any]:
    """Return the fields of the review that repeat the request: options, and a posted object."""
    query, body = query_of(recorded.query), json_object(recorded.body) or {}
    options: dict[str, Any] = {key: query[key] for key in _OPTIONS if key in query}
    if query.get("gracePeriodSeconds", "").isdecimal() and len(query["gracePeriodSeconds"]) < 19:
        options["gracePeriodSeconds"] = int(query["gracePeriodSeconds"])
    options |= body if about.operation == DELETE else {}
    options |= {"dryRun": ["All"]} if terms.dry_run else {}
    head = {"kind": f"{about.operation.title()}Options", "apiVersion": "meta.k8s.io/v1"}
    if about.subresource not in hooks.POSTED:
        return {"options": options | head}
    posted = dict(hooks.review_of(about, terms.dry_run))["object"]
    metadata = body.get("metadata", {}) | {"namespace": about.subject.metadata.namespace}
    return {"options": options | head, "object": body | posted | {"metadata": metadata}}


def _patched(about: About, terms: Terms, version: str, revision: int, reply: WebhookReply) -> Any:
    """Apply the patch to the object as the webhook saw it; return the object or an error."""
    try:
        data = json_patch(_data(about.obj, about, terms, version, revision), json_value(reply.body))
        if about.subresource == SCALE:
            replicas = within(freeze(data), "spec").get("replicas", 0)
            if type(replicas) is not int:
                raise Unreadable("spec.replicas: expected a whole number")
            return with_replicas(about.obj, replicas, about.row.schema)
        obj, _ = read_object(data, Route(about.row, version), "Ignore")
    except (Unpatchable, Undecodable, Unreadable, ValueError) as error:
        return hooks.internal_error(str(error))
    old = about.obj.metadata
    metadata = evolve(obj.metadata, namespace=obj.metadata.namespace or old.namespace)
    if metadata.namespace != old.namespace or (
        about.operation != CREATE and metadata.name != old.name
    ):
        return Told(400, "BadRequest", "a webhook changed the name or namespace of the object")
    return as_stored(evolve(obj, metadata=metadata))


def _denied(name: str, reply: WebhookReply) -> Response:
    """Return the response for a denial, with the causes that the webhook gave."""
    status = freeze(json_object(reply.denial) or {})
    code = status.get("code")
    verdict = Verdict(
        False,
        text_of(status, "message"),
        text_of(status, "reason"),
        code if type(code) is int and code < 600 else 0,
    )
    causes = tuple(
        Cause(text_of(each, "field"), text_of(each, "reason"), text_of(each, "message"))
        for _, each in items_of(within(status, "details"), "causes")
    )
    return evolve(hooks.denied(name, verdict), causes=causes)
