"""The API server's refusals, as answers.

Models ``apimachinery/pkg/api/errors``: the codes and reasons that clients tell apart.
"""

from __future__ import annotations

from wavetank.model.api.causes import Cause
from wavetank.model.apiserver.requests import Response


def already_exists(kind: str, key: str, is_going: bool) -> Response:
    """Somebody has created an object of that name; ``is_going``: it is being deleted."""
    going = "object is being deleted: " if is_going else ""
    return Response(409, "AlreadyExists", f"{going}{kind} {key} already exists")


def conflict(kind: str, key: str, why: str) -> Response:
    """The object is not what the request expects it to be."""
    return Response(409, "Conflict", f"{kind} {key}: {why}")


def not_found(kind: str, key: str) -> Response:
    """There is no such object."""
    return Response(404, "NotFound", f"{kind} {key} not found")


def forbidden(kind: str, key: str, why: str) -> Response:
    """Admission refuses."""
    return Response(403, "Forbidden", f"{kind} {key}: {why}")


def namespace_terminating(kind: str, name: str, namespace: str) -> Response:
    """Nothing new comes into a namespace that is on its way out."""
    why = f"unable to create new content in namespace {namespace} because it is being terminated"
    cause = Cause("metadata.namespace", "NamespaceTerminating", why)
    return Response(403, "Forbidden", f"{kind} {namespace}/{name}: {why}", causes=(cause,))


def invalid(kind: str, key: str, causes: tuple[Cause, ...]) -> Response:
    """Validation refuses, for these causes."""
    why = "; ".join(f"{cause.field}: {cause.message}" for cause in causes)
    return Response(422, "Invalid", f"{kind} {key} is invalid: {why}", causes=causes)


def too_many_requests(kind: str, key: str, why: str) -> Response:
    """Not now; a disruption budget, for one, has nothing left."""
    return Response(429, "TooManyRequests", f"{kind} {key}: {why}")
