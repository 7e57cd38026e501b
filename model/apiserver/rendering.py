"""What the API server answers with: objects, lists and Statuses as JSON data.

Models ``apimachinery/pkg/api/errors`` and ``responsewriters``. Rules of this file: an object is
told in the version that was asked for, with its resourceVersion; the items of a list say neither
kind nor version. What is refused is a Status, with the same code as the response.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any

from attrs import frozen

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.api.conversion import told_in
from wavetank.model.api.custom import CustomResource
from wavetank.model.api.job_selector import as_read
from wavetank.model.api.node import Node
from wavetank.model.api.objects import encode_object
from wavetank.model.api.pod import Pod
from wavetank.model.api.structural.reading import as_told
from wavetank.model.api.structural.schema import Schema
from wavetank.model.api.wire import NOTHING, Json, freeze
from wavetank.model.apiserver.kubelets_part import complete
from wavetank.model.apiserver.release import Release
from wavetank.model.apiserver.requests import Response, Told
from wavetank.model.apiserver.routes import Route
from wavetank.model.apiserver.spelling import spell_out
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.same import Same


@frozen
class HttpResponse:
    """An answer: its ``code``, its ``body`` as frozen JSON, and ``headers`` beyond the usual.

    ``body``: None for none; :func:`~wavetank.model.api.wire.thaw` makes JSON data of it.
    """

    code: int = 200
    body: Json = None
    headers: FrozenMap[str, str] = FrozenMap()

    @property
    def ok(self) -> bool:
        """True when the server did what was asked."""
        return self.code < 400


def object_json(
    obj: Any,
    resource_version: int,
    api_version: str,
    release: Release,
    schema: Schema | None = None,
    *,
    item: bool = False,
) -> Json:
    """The object as frozen JSON; what was told of the very same object is told again."""
    return _told(Same(obj), resource_version, api_version, release, schema, item)


@lru_cache(maxsize=4096)
def _told(
    obj: Same[Any],
    version: int,
    api_version: str,
    release: Release,
    schema: Schema | None,
    item: bool,
) -> Json:
    return freeze(object_data(obj.it, version, api_version, release, schema, item=item))


def object_data(
    obj: Any,
    resource_version: int,
    api_version: str,
    release: Release,
    schema: Schema | None = None,
    *,
    item: bool = False,
) -> dict[str, Any]:
    """The JSON data of an object as it is at this version; ``item``: as one of a typed list.

    ``schema``: of a custom kind, whose objects are completed by it whenever they are read.
    """
    data = encode_object(as_read(obj))
    is_custom = isinstance(obj, CustomResource)
    if schema is not None:
        data = as_told(data, schema)
    if isinstance(obj, Node | Pod):
        complete(data)
    metadata = data["metadata"]
    if resource_version:
        metadata["resourceVersion"] = str(resource_version)
    if obj.kind == "Namespace" and not obj.spec.finalizers:
        data["spec"] = {}
    data = told_in(data, api_version)
    if not is_custom:
        spell_out(data, obj, release)
    if item and not is_custom:
        del data["apiVersion"], data["kind"]
    return data


# -- Statuses -----------------------------------------------------------------------------------

_NAMES = {
    400: "BadRequest",
    404: "NotFound",
    405: "MethodNotAllowed",
    406: "NotAcceptable",
    410: "Expired",
    413: "RequestEntityTooLarge",
    415: "UnsupportedMediaType",
    422: "Invalid",
    504: "Timeout",
}


def failure(
    code: int,
    message: str,
    reason: str | None = None,
    details: Mapping[str, Any] | None = None,
    causes: Iterable[Cause] = (),
) -> HttpResponse:
    """A refusal. ``reason``: None for the usual one of the code."""
    said = dict(details or {})
    told = [
        ({"reason": cause.reason} if cause.reason else {})
        | {"message": cause.message}
        | ({"field": cause.field} if cause.field else {})
        for cause in causes
    ]
    if told:
        said["causes"] = told
    status = {
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {},
        "status": "Failure",
        "message": message,
        "reason": _NAMES.get(code, "") if reason is None else reason,
        "details": said,
        "code": code,
    }
    headers = NOTHING
    if "retryAfterSeconds" in said:
        headers = FrozenMap({"Retry-After": str(said["retryAfterSeconds"])})
    return HttpResponse(code, freeze({k: v for k, v in status.items() if v != ""}), headers)


def success(code: int, details: Mapping[str, Any] | None = None) -> HttpResponse:
    """Done, and nothing to show for it."""
    status: dict[str, Any] = {"kind": "Status", "apiVersion": "v1", "metadata": {}}
    status["status"] = "Success"
    return HttpResponse(
        code, freeze(status | ({"details": details} if details else {"code": code}))
    )


def refusal(route: Route, response: Response, *, of_kind: bool = False) -> HttpResponse:
    """What a client is told of a refusal. ``of_kind``: its details name the kind, not the plural.

    Validation always names the kind, except where it was the store that looked.
    """
    group, reason = route.group, response.reason
    if not reason or isinstance(response, Told):
        return failure(response.code, response.message, reason, causes=response.causes)
    of_store = [cause.field for cause in response.causes] == ["metadata.resourceVersion"]
    of_kind = of_kind or (reason == "Invalid" and not of_store)
    called = route.row.kind if of_kind else route.resource
    name = route.name or _name_in(response).removeprefix(f"{route.namespace}/")
    if called == "Event":
        group = ""
    details: dict[str, Any] = {"name": name, "group": group, "kind": called}
    qualified = f'{called}{"." if group else ""}{group} "{name}"'
    why = _why(response)
    message = {
        "NotFound": f"{qualified} not found",
        "AlreadyExists": f"{qualified} already exists",
        "Conflict": f"Operation cannot be fulfilled on {qualified}: {why}",
        "Forbidden": f"{qualified} is forbidden: {why}",
        "Invalid": f"{qualified} is invalid: {why}",
    }.get(reason, why)
    if response.message.startswith("object is being deleted"):
        message = f"object is being deleted: {message}"
    if reason == "TooManyRequests":
        return _later(response, why)
    if any(cause.reason == "FieldManagerConflict" for cause in response.causes):
        return failure(409, response.message, reason, causes=response.causes)
    return failure(
        response.code,
        message,
        reason,
        {key: value for key, value in details.items() if value != ""},
        response.causes,
    )


_BEGINS = {
    "FieldValueInvalid": "Invalid value",
    "FieldValueRequired": "Required value",
    "FieldValueForbidden": "Forbidden",
    "FieldValueDuplicate": "Duplicate value",
    "FieldValueNotSupported": "Unsupported value",
    "FieldValueNotFound": "Not found",
}


def as_named(cause: Cause, route: Route, release: Release) -> Cause:
    """The cause with the first words and the path that Kubernetes gives it; clients match them."""
    field, begins = cause.field, _BEGINS.get(cause.reason, "")
    if not cause.message.startswith(begins):
        cause = evolve(cause, message=f"{begins}: {cause.message}")
    if field.startswith("spec.taints"):
        return evolve(cause, field="metadata" + field.removeprefix("spec"))
    if field == "reportingComponent" and route.group:
        return evolve(cause, field="reportingController")
    if field.startswith("metadata.ownerReferences[") and not release.numbers_owners:
        return Cause("metadata.ownerReferences" + field.partition("]")[2], INVALID, cause.message)
    return cause


def _later(response: Response, why: str) -> HttpResponse:
    """A disruption budget has nothing left; one that is not counted yet is worth another try."""
    details = {"retryAfterSeconds": 10} if "not been processed" in why else {}
    message = "Cannot evict pod as it would violate the pod's disruption budget."
    causes = (Cause("", "DisruptionBudget", why),)
    return failure(response.code, message, response.reason, details, causes)


def _name_in(response: Response) -> str:
    """The name that a refusal is about, from ``Pod default/web-1: why``."""
    about = response.message.removeprefix("object is being deleted: ").partition(" ")[2]
    return about.partition(" ")[0].rstrip(":")


def _why(response: Response) -> str:
    """The reason in words, without what it is about."""
    if response.reason == "Invalid":
        return ", ".join(f"{cause.field}: {cause.message}" for cause in response.causes)
    return response.message.partition(": ")[2] or response.message
