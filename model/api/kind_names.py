"""Resolves the kind in a query, given as a class, a custom kind or a name, and explains typos."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, TypeAlias

from wavetank.model.api.causes import did_you_mean
from wavetank.model.api.custom_resources import CustomKind, CustomResource
from wavetank.model.api.kind_table import KIND_TABLE, KINDS

AnyKind: TypeAlias = type[Any] | CustomKind | str
"""A kind, given as its class (``Pod``), as a :class:`CustomKind` or by name (``"Pod"``)."""

BUILT_IN_KIND_NAMES: Mapping[Any, str] = {
    spelling: kind_info.kind
    for kind_info in KIND_TABLE
    for spelling in (kind_info.cls, kind_info.kind, kind_info.singular)
}
"""The name of each built-in kind, by its class, its name and its name in lower case."""

_registered: set[str] = set()
"""The names of the kinds that custom controllers watch; see ``register_kinds``."""


class QueryError(LookupError):
    """A query names a kind, object or controller that does not exist, or is malformed."""


def register_kinds(names: Iterable[str]) -> None:
    """Make the kinds that a custom controller watches valid in every configuration."""
    _registered.update(names)


def is_kind_registered(name: str) -> bool:
    """Return whether a custom controller watches the kind."""
    return name in _registered


def kind_name(kind: AnyKind) -> str:
    """Return the kind's name. Raises :class:`QueryError` if the argument is not a kind."""
    if isinstance(kind, str):
        return BUILT_IN_KIND_NAMES.get(kind, kind)
    name = getattr(kind, "kind", None)
    if isinstance(kind, type | CustomKind) and isinstance(name, str):
        return name
    if kind is CustomResource:
        raise QueryError('CustomResource is not a kind; use CustomKind("example.com/v1", "Name")')
    if isinstance(kind, type) and kind.__name__ == "Role":
        raise QueryError('Role is the role of a Raft node; the RBAC kind is RbacRole, or "Role"')
    described = f"the class {kind.__name__}" if isinstance(kind, type) else f"{kind!r:.60}"
    hint = did_you_mean(kind.__name__, KINDS) if isinstance(kind, type) else ""
    raise QueryError(f'expected a kind such as Pod, "Pod" or a CustomKind, found {described}{hint}')


def built_in_kind_for(resource: str) -> str | None:
    """Return the kind that kubectl means by a name such as ``pods`` or ``deploy.apps``, or None."""
    name, _, group = resource.lower().partition(".")
    for kind_info in KIND_TABLE:
        if name in (kind_info.singular, kind_info.plural, *kind_info.short_names) and group in (
            "",
            kind_info.group,
        ):
            return kind_info.kind
    return None


def suggest_kind(name: str, custom: Iterable[str] = ()) -> str:
    """Return a hint such as ``; did you mean 'Pod'?``, or "". ``custom``: further valid kinds."""
    custom = sorted(custom)
    by_lowercase_kind = {each.partition(".")[0].lower(): each for each in custom}
    kind = name.partition(".")[0].lower()
    suggestion = (
        by_lowercase_kind.get(kind)
        or by_lowercase_kind.get(kind.removesuffix("s"))
        or built_in_kind_for(name)
    )
    if suggestion is not None:
        return f"; did you mean {suggestion!r}?"
    return did_you_mean(name, custom if "." in name else (*KINDS, *custom))


def unknown_kind_error(name: str, custom: Iterable[str]) -> QueryError:
    """Return the error for a kind that is neither built in nor one of ``custom``."""
    custom = sorted({*custom, *_registered} - KINDS.keys())
    hint = suggest_kind(name, custom) or (
        "; use a built-in kind such as 'Pod', or Kind.group of a custom kind in the manifests "
        f"({', '.join(custom) or 'there is none'})"
    )
    return QueryError(f"unknown kind {name!r:.100}{hint}")
