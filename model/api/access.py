"""Roles and who has them: carried, for everybody may do everything here.

Models ``Role``, ``ClusterRole`` and their bindings (rbac/v1), and ``pkg/apis/rbac/validation``.
Rules of this file: manifests of operators bring them; nobody asks whether a request is allowed.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, ClassVar, TypeAlias

from attrs import frozen

from wavetank.model.api.carried import items_of, text_of, within
from wavetank.model.api.causes import INVALID, NOT_SUPPORTED, REQUIRED, Cause
from wavetank.model.api.codec import filled
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.names import not_a_subdomain
from wavetank.model.api.wire import NOTHING, Rest
from wavetank.model.evolve import evolve

Causes = Iterator[Cause]

GROUP = "rbac.authorization.k8s.io"


@frozen
class Role:
    """What may be done in a namespace: ``metadata``; its rules are in ``rest``."""

    kind: ClassVar[str] = "Role"

    metadata: ObjectMeta
    rest: Rest = NOTHING


@frozen
class ClusterRole:
    """What may be done anywhere: ``metadata``; its rules are in ``rest``."""

    kind: ClassVar[str] = "ClusterRole"

    metadata: ObjectMeta
    rest: Rest = NOTHING


@frozen
class RoleBinding:
    """Who has a role in a namespace: ``metadata``; role and subjects are in ``rest``."""

    kind: ClassVar[str] = "RoleBinding"

    metadata: ObjectMeta
    rest: Rest = NOTHING


@frozen
class ClusterRoleBinding:
    """Who has a role everywhere: ``metadata``; role and subjects are in ``rest``."""

    kind: ClassVar[str] = "ClusterRoleBinding"

    metadata: ObjectMeta
    rest: Rest = NOTHING


AnyRole: TypeAlias = Role | ClusterRole
Binding: TypeAlias = RoleBinding | ClusterRoleBinding


def bound(obj: Any) -> Any:
    """A binding's role, and its users and groups, are of the group of roles unless it says."""
    rest = obj.rest
    role = within(rest, "roleRef")
    if not role.get("apiGroup"):
        rest = rest.set("roleRef", role.set("apiGroup", GROUP))
    subjects = tuple(each for _, each in items_of(rest, "subjects"))
    told = tuple(
        each.set("apiGroup", GROUP)
        if each.get("kind") in ("User", "Group") and not each.get("apiGroup")
        else each
        for each in subjects
    )
    if told != subjects:
        rest = rest.set("subjects", told)
    return filled(obj if rest is obj.rest else evolve(obj, rest=rest))


def role(obj: AnyRole) -> Causes:
    """A Role or a ClusterRole."""
    for number, rule in items_of(obj.rest, "rules"):
        at = f"rules[{number}]"
        if not rule.get("verbs"):
            yield Cause(f"{at}.verbs", REQUIRED, "verbs must contain at least one value")
        if rule.get("nonResourceURLs"):
            if isinstance(obj, Role):
                what = "namespaced rules cannot apply to non-resource URLs"
                yield Cause(f"{at}.nonResourceURLs", INVALID, what)
            if any(rule.get(key) for key in ("apiGroups", "resources", "resourceNames")):
                what = "rules cannot apply to both regular resources and non-resource URLs"
                yield Cause(f"{at}.nonResourceURLs", INVALID, what)
            continue
        for key, name in (("apiGroups", "api group"), ("resources", "resource")):
            if not rule.get(key):
                what = f"resource rules must supply at least one {name}"
                yield Cause(f"{at}.{key}", REQUIRED, what)


def binding(obj: Binding) -> Causes:
    """A RoleBinding or a ClusterRoleBinding."""
    given, name = within(obj.rest, "roleRef"), text_of(within(obj.rest, "roleRef"), "name")
    if text_of(given, "apiGroup") != GROUP:
        yield Cause("roleRef.apiGroup", NOT_SUPPORTED, f"expected {GROUP}")
    kinds = ("ClusterRole",) if isinstance(obj, ClusterRoleBinding) else ("Role", "ClusterRole")
    if text_of(given, "kind") not in kinds:
        yield Cause("roleRef.kind", NOT_SUPPORTED, f"expected {' or '.join(kinds)}")
    if not name:
        yield Cause("roleRef.name", REQUIRED, "the field is missing")
    elif name in (".", "..") or "/" in name or "%" in name:
        yield Cause("roleRef.name", INVALID, "must not be '.' or '..', nor contain '/' or '%'")
    for number, subject in items_of(obj.rest, "subjects"):
        yield from _subject(subject, isinstance(obj, RoleBinding), f"subjects[{number}]")


def _subject(subject: Rest, in_namespace: bool, path: str) -> Causes:
    """Who is bound."""
    kind, name, group = (text_of(subject, key) for key in ("kind", "name", "apiGroup"))
    if not name:
        yield Cause(f"{path}.name", REQUIRED, "the field is missing")
    if kind == "ServiceAccount":
        if name and (why := not_a_subdomain(name)) is not None:
            yield Cause(f"{path}.name", INVALID, f"{name!r}: {why}")
        if group:
            yield Cause(f"{path}.apiGroup", NOT_SUPPORTED, "expected none")
        if not in_namespace and not text_of(subject, "namespace"):
            yield Cause(f"{path}.namespace", REQUIRED, "the field is missing")
    elif kind in ("User", "Group"):
        if not name:
            yield Cause(f"{path}.name", INVALID, f"{kind.lower()} name cannot be empty")
        if group != GROUP:
            yield Cause(f"{path}.apiGroup", NOT_SUPPORTED, f"expected {GROUP}")
    else:
        yield Cause(f"{path}.kind", NOT_SUPPORTED, "expected ServiceAccount, User or Group")


def binding_change(old: Binding, new: Binding) -> Causes:
    """Another role takes another binding."""
    if old.rest.get("roleRef") != new.rest.get("roleRef"):
        yield Cause("roleRef", INVALID, "cannot change roleRef")
