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
    spelling: row.kind for row in KIND_TABLE for spelling in (row.cls, row.kind, row.singular)
}
"""The name of each built-in kind, by its class, its name and its name in lower case."""

_registered: set[str] = set()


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
    found = f"the class {kind.__name__}" if isinstance(kind, type) else f"{kind!r:.60}"
    hint = did_you_mean(kind.__name__, KINDS) if isinstance(kind, type) else ""
    raise QueryError(f'expected a kind such as Pod, "Pod" or a CustomKind, found {found}{hint}')


def built_in_kind_for(resource: str) -> str | None:
    """Return the kind that kubectl means by a name such as ``pods`` or ``deploy.apps``, or None."""
    name, _, group = resource.lower().partition(".")
    for row in KIND_TABLE:
        if name in (row.singular, row.plural, *row.short_names) and group in ("", row.group):
            return row.kind
    return None


def suggest_kind(name: str, custom: Iterable[str] = ()) -> str:
    """Return a hint such as ``; did you mean 'Pod'?``, or "". ``custom``: further valid kinds."""
    custom = sorted(custom)
    short = {each.partition(".")[0].lower(): each for each in custom}
    written = name.partition(".")[0].lower()
    meant = short.get(written) or short.get(written.removesuffix("s")) or built_in_kind_for(name)
    if meant is not None:
        return f"; did you mean {meant!r}?"
    return did_you_mean(name, custom if "." in name else (*KINDS, *custom))


def unknown_kind_error(name: str, custom: Iterable[str]) -> QueryError:
    """Return the error for a kind that is neither built in nor one of ``custom``."""
    custom = sorted({*custom, *_registered} - KINDS.keys())
    hint = suggest_kind(name, custom) or (
        "; use a built-in kind such as 'Pod', or Kind.group of a custom kind in the manifests "
        f"({', '.join(custom) or 'there is none'})"
    )
    return QueryError(f"unknown kind {name!r:.100}{hint}")
