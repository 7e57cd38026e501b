"""Authorization of HTTP requests: their attributes, impersonation, and the 403 response.

Models ``apiserver/pkg/endpoints/filters`` (authorization.go, impersonation.go) and
``RequestInfoFactory``. RBAC is the only authorizer; the Node authorizer is not modelled.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from urllib.parse import unquote

from wavetank.model.api.rbac import (
    ANONYMOUS,
    AUTHENTICATED,
    UNAUTHENTICATED,
    User,
    account_of,
    service_account_user,
)
from wavetank.model.api.untyped_fields import text_of
from wavetank.model.apiserver.effects import Part
from wavetank.model.apiserver.options import flag_in, query_of
from wavetank.model.apiserver.rbac import Access, Policy, cached_policy
from wavetank.model.apiserver.rendering import HttpResponse, failure
from wavetank.model.apiserver.requests import Told
from wavetank.model.apiserver.routes import Place, Route, take_apart

_VERBS = {"GET": "get", "HEAD": "get", "POST": "create", "PUT": "update"}


def access_of(method: str, path: str, query: str = "") -> Access:
    """Return the attributes of an HTTP request."""
    place = take_apart(path)
    if place is None:
        return Access(method.lower(), path=unquote(path))
    verb, options = _VERBS.get(method, method.lower()), query_of(query)
    if place.parts[0] == "watch" and len(place.parts) > 1:
        verb, place = "watch", Place(place.group, place.version, place.parts[1:])
    namespace = place.parts[1] if place.parts[0] == "namespaces" and place.parts[1:] else ""
    plural, name, subresource, *_ = (*place.within, "", "")
    if not name and verb == "get":
        verb = "watch" if flag_in(options, "watch") else "list"
        for term in options.get("fieldSelector", "").split(","):
            if term.startswith("metadata.name="):
                name = term.removeprefix("metadata.name=").removeprefix("=")
    elif not name and verb == "delete":
        verb = "deletecollection"
    resource = f"{plural}/{subresource}".removesuffix("/")
    return Access(verb, place.group, resource, namespace, unquote(name))


def denial(policy: Policy, user: User, access: Access) -> HttpResponse | None:
    """Return the 403 response if the user may not do this, otherwise None."""
    allowed, reason = policy.authorize(user, access)
    if allowed:
        return None
    cannot, why = f'User "{user.name}" cannot {access.verb}', f": {reason}" if reason else ""
    if access.path:
        return failure(403, f'forbidden: {cannot} path "{access.path}"{why}', "Forbidden")
    plural, group = access.resource.partition("/")[0], access.group
    target = f"{plural}.{group}".removesuffix(".") + (f' "{access.name}"' if access.name else "")
    scope = f'in the namespace "{access.namespace}"' if access.namespace else "at the cluster scope"
    what = f'resource "{access.resource}" in API group "{group}" {scope}'
    details = {"name": access.name, "group": group, "kind": plural}
    return failure(
        403,
        f"{target} is forbidden: {cannot} {what}{why}",
        "Forbidden",
        {key: value for key, value in details.items() if value},
    )


def creation_denial(user: User, route: Route) -> Part:
    """Return the 403 for a PUT or an apply that would create an object without ``create``, or None.

    Models ``withAuthorization`` (handlers/update.go), which runs once the object is valid.
    """
    resource = f"{route.row.plural}/{route.subresource}".removesuffix("/")
    access = Access("create", route.group, resource, route.namespace, route.name)
    response = denial((yield from cached_policy()), user, access)
    return None if response is None else Told(403, "Forbidden", text_of(response.body, "message"))


def impersonated(name: str, groups: Sequence[str] = ()) -> User:
    """Return the user that the ``Impersonate-User`` and ``Impersonate-Group`` headers name."""
    account = account_of(name)
    if account is not None and not groups:
        return service_account_user(*account)
    implied = UNAUTHENTICATED if name == ANONYMOUS else AUTHENTICATED
    is_stated = implied in groups or UNAUTHENTICATED in groups
    return User(name, tuple(groups) if is_stated else (*groups, implied))


def needed_to_impersonate(name: str, groups: Sequence[str] = ()) -> Iterator[Access]:
    """Yield the accesses that a user must have to act as another one."""
    account = account_of(name)
    if account is None:
        yield Access("impersonate", resource="users", name=name)
    else:
        yield Access("impersonate", "", "serviceaccounts", *account)
    yield from (Access("impersonate", resource="groups", name=each) for each in groups)
