"""The user of a request, and the access and identity reviews that ``kubectl auth`` sends.

Decisions are made by the model's RBAC authorizer. A request without a user is an administrator's.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.model.api.json_mapping import Rest, thaw
from wavetank.model.api.rbac import ADMINISTRATOR, User
from wavetank.model.api.untyped_fields import text_of, within
from wavetank.model.apiserver.authorization import denial, impersonated, needed_to_impersonate
from wavetank.model.apiserver.rbac import RBAC_KINDS, Access, Policy
from wavetank.model.apiserver.rendering import HttpResponse, failure
from wavetank.model.cluster.cluster import ControlPlane


def policy_of(plane: ControlPlane) -> Policy:
    """Return the RBAC policy that is stored in the cluster."""
    return Policy(obj for kind in RBAC_KINDS for obj in plane.objects(kind))


def acting_user(
    plane: ControlPlane, authenticated: User | None, headers: Mapping[str, str]
) -> User | HttpResponse | None:
    """Return the user that a request acts as, or the error for its impersonation headers."""
    name, groups = headers.get("impersonate-user", ""), headers.get("impersonate-group", "")
    if not name:
        why = "requested groups without impersonating a user"
        return failure(400, why) if groups else authenticated
    listed = groups.split("\n") if groups else []
    if not all(each.isprintable() for each in (name, *listed)):
        return failure(400, "an impersonation header contains control characters")
    if authenticated is not None:
        policy = policy_of(plane)
        for access in needed_to_impersonate(name, listed):
            if response := denial(policy, authenticated, access):
                return response
    return impersonated(name, listed)


def review_status(
    kind: str, spec: Rest, policy: Policy, user: User | None
) -> dict[str, Any] | HttpResponse:
    """Return the status of a review of this kind that ``user`` sends, or an error."""
    user = user or ADMINISTRATOR
    if kind == "SelfSubjectReview":
        return {"userInfo": {"username": user.name, "groups": list(user.groups)}}
    if kind == "SelfSubjectRulesReview":
        rules = [thaw(each) for each in policy.rules_for(user, text_of(spec, "namespace"))]
        return {
            "resourceRules": [each for each in rules if each.get("resources")],
            "nonResourceRules": [each for each in rules if each.get("nonResourceURLs")],
            "incomplete": False,
        }
    if kind == "SubjectAccessReview":
        groups = spec.get("groups")
        names = tuple(map(str, groups)) if isinstance(groups, tuple) else ()
        user = User(text_of(spec, "user"), names)
        if not (user.name or user.groups):
            return failure(422, f"{kind} is invalid: spec must have a user or a group")
    allowed, reason = policy.authorize(user, _access_in(spec))
    return {"allowed": allowed} | ({"reason": reason} if reason else {})


def _access_in(spec: Rest) -> Access:
    if url := within(spec, "nonResourceAttributes"):
        return Access(text_of(url, "verb"), path=text_of(url, "path"))
    fields = ("verb", "group", "resource", "subresource", "namespace", "name")
    verb, group, plural, subresource, namespace, name = (
        text_of(within(spec, "resourceAttributes"), each) for each in fields
    )
    return Access(verb, group, f"{plural}/{subresource}".removesuffix("/"), namespace, name)
