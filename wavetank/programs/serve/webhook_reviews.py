"""Sends AdmissionReviews and ConversionReviews, and turns their responses into recorded replies.

The checks of a response follow ``VerifyAdmissionResponse`` (apiserver) and ``webhook_converter.go``
(apiextensions-apiserver). An invalid response is a failed call, to which ``failurePolicy`` applies.
"""

from __future__ import annotations

import json
from base64 import b64decode
from collections.abc import Mapping
from typing import Any
from uuid import uuid4

from wavetank.core.support.cel import cel_rules
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.json_text import json_object, json_text, json_value
from wavetank.model.api.structural.cel_validation import Failed
from wavetank.model.api.untyped_fields import items_of, text_of
from wavetank.model.apiserver.admission.recorded_replies import (
    CONDITION_ERROR,
    CONVERT,
    VALIDATE,
    Callout,
    WebhookReply,
)
from wavetank.programs.serve.webhook_client import WebhookError, post

CONVERSION_TIMEOUT_S = 30


async def replies_to(callout: Callout, services: Mapping[str, int]) -> list[WebhookReply]:
    """Call a webhook, and return one reply for each of the callout's calls."""
    request = thaw(callout.request)
    try:
        if callout.phase == CONVERT:
            bodies = await _convert(callout, request, services)
            pairs = zip(callout.calls, bodies, strict=True)
            return [WebhookReply(*call, body=body) for call, body in pairs]
        if not _meets_conditions(callout, request):
            return [WebhookReply(*callout.calls[0])]
        return [await _admit(callout, request, services)]
    except WebhookError as error:
        return [WebhookReply(*call, failure=str(error)) for call in callout.calls]


def _meets_conditions(callout: Callout, request: dict[str, Any]) -> bool:
    """Evaluate ``matchConditions``. One false condition outweighs the errors of the others."""
    errors, unsupported = [], []
    for _, condition in items_of(callout.webhook, "matchConditions"):
        rules, expression = cel_rules(), text_of(condition, "expression")
        if rules is None:
            raise WebhookError("not called: matchConditions need wavetank's cel extra")
        objects = {key: request.get(key) for key in ("object", "oldObject")}
        variables = {**objects, "request": {"name": "", "namespace": "", **request}}
        result = rules.evaluate(expression, variables) if rules.understands(expression) else None
        if result is False:
            return False
        if isinstance(result, Failed):
            errors.append(f"expression '{expression}' resulted in error: {result}")
        elif result is not True:
            unsupported.append(text_of(condition, "name"))
    if unsupported:
        raise WebhookError(f"not called: cannot evaluate matchConditions {', '.join(unsupported)}")
    if errors:
        raise WebhookError(
            CONDITION_ERROR + (f"[{', '.join(errors)}]" if errors[1:] else errors[0])
        )
    return True


async def _review(
    callout: Callout, request: dict[str, Any], services: Mapping[str, int]
) -> tuple[dict[str, Any], bool]:
    """Send a review in the webhook's preferred version. Return its response, and if that is v1."""
    is_conversion, webhook = callout.phase == CONVERT, callout.webhook
    subject, group = ("conversion", "apiextensions") if is_conversion else ("admission",) * 2
    accepted = webhook.get(f"{subject}ReviewVersions") or ()
    version = next((each for each in accepted if each in ("v1", "v1beta1")), "v1")
    head = {"kind": f"{subject.title()}Review", "apiVersion": f"{group}.k8s.io/{version}"}
    uid, seconds = str(uuid4()), webhook.get("timeoutSeconds", CONVERSION_TIMEOUT_S)
    body = json.dumps({**head, "request": {"uid": uid, **request}}).encode()
    try:
        content = await post(webhook, services, body, seconds)
    except WebhookError as error:
        raise error if is_conversion else WebhookError(f"failed to call webhook: {error}") from None
    review = json_object(content.decode(errors="replace"))
    if review is None:
        raise _invalid("the body is not a JSON object")
    response = review.get("response")
    if not isinstance(response, dict):
        raise _invalid("webhook response was absent")
    if version == "v1" and response.get("uid") != uid:
        raise _invalid("response.uid differs from request.uid")
    if version == "v1" and any(review.get(key) != value for key, value in head.items()):
        raise _invalid(f"expected webhook response of {head['apiVersion']}, Kind={head['kind']}")
    return response, version == "v1"


def _invalid(why: str) -> WebhookError:
    return WebhookError(f"received invalid webhook response: {why}")


def _field(data: dict[str, Any], key: str, default: Any) -> Any:
    """Return a field that must have the type of its default."""
    value = data.get(key)
    if value is not None and type(value) is not type(default):
        raise _invalid(f"{key} has the wrong type")
    return default if value is None else value


async def _admit(
    callout: Callout, request: dict[str, Any], services: Mapping[str, int]
) -> WebhookReply:
    response, is_v1 = await _review(callout, request, services)
    patch, patch_type = _field(response, "patch", ""), _field(response, "patchType", "")
    if is_v1 and callout.phase == VALIDATE and (patch or patch_type):
        raise _invalid("validating webhook may not return response.patch")
    if is_v1 and patch_type != ("JSONPatch" if patch else ""):
        raise _invalid("response.patch requires response.patchType JSONPatch, and vice versa")
    warnings = tuple(str(each) for each in _field(response, "warnings", []) if each)
    if not _field(response, "allowed", False):
        denial = json_text(_field(response, "status", {}))
        return WebhookReply(*callout.calls[0], denial=denial, warnings=warnings)
    try:
        is_applied = patch and callout.phase != VALIDATE
        operations = json_value(b64decode(patch).decode()) if is_applied else None
    except ValueError:
        raise _invalid("response.patch is not JSON in base64") from None
    if operations and not isinstance(operations, list):
        raise _invalid("response.patch is not a list of operations")
    body = json_text(operations) if operations else ""
    return WebhookReply(*callout.calls[0], body=body, warnings=warnings)


async def _convert(
    callout: Callout, request: dict[str, Any], services: Mapping[str, int]
) -> list[str]:
    response, _ = await _review(callout, request, services)
    result, objects = _field(response, "result", {}), _field(response, "convertedObjects", [])
    if result.get("status") != "Success":
        raise WebhookError(str(result.get("message") or "response.result.status was not 'Success'"))
    if len(objects) != len(request["objects"]):
        raise WebhookError(f"returned {len(objects)} objects, expected {len(request['objects'])}")
    for index, (sent, obj) in enumerate(zip(request["objects"], objects, strict=True)):
        if not isinstance(obj, dict) or not isinstance(obj.get("metadata"), dict):
            raise WebhookError(f"returned an object without metadata at index {index}")
        expected = {"apiVersion": request["desiredAPIVersion"], "kind": sent["kind"]}
        expected |= {key: sent["metadata"].get(key) for key in ("name", "namespace", "uid")}
        found = {**obj["metadata"], "apiVersion": obj.get("apiVersion"), "kind": obj.get("kind")}
        for key, value in expected.items():
            if (found.get(key) or None) != (value or None):
                raise WebhookError(f"returned an invalid object at index {index}: {key} != {value}")
    return [json_text(each) for each in objects]
