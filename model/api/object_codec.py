"""Encoding and decoding of whole API objects, including their apiVersion and kind.

The kind table selects the class, and ``codec`` converts the fields. An apiVersion other than the
storage version is kept in ``rest`` and written back on encoding.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.model.api.causes import INVALID, REQUIRED, TYPE_INVALID, nearest
from wavetank.model.api.codec import Undecodable, decode, encode
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.json_mapping import ABSENT, NOTHING, Rest
from wavetank.model.api.kind_table import KINDS, Kind
from wavetank.model.api.kinds import find_kind, kind_named
from wavetank.model.api.meta import KubeObject
from wavetank.model.evolve import evolve

Defined = Mapping[tuple[str, str], Kind]

_HEAD = ("apiVersion", "kind")


def row_of(data: Any, defined: Defined | None = None, *, undefined: bool = False) -> Kind:
    """Return the :class:`Kind` that the JSON data declares, or raise :class:`Undecodable`.

    With ``undefined``, a custom kind without a definition is also accepted if its group is a domain
    name or it declares no group (``apiVersion: ""``).
    """
    if not isinstance(data, dict):
        raise Undecodable("", TYPE_INVALID, "expected an object with apiVersion, kind and metadata")
    values: list[str] = []
    if undefined and data.get("apiVersion") == "" and isinstance(data.get("kind"), str):
        return kind_named(data["kind"])
    for key, example in zip(_HEAD, ("v1", "Deployment"), strict=True):
        value = data.get(key)
        if not isinstance(value, str) or not value:
            raise Undecodable(
                key, REQUIRED, f"the field {key} is missing; expected a value like {example}"
            )
        values.append(value)
    api_version, kind = values
    row = find_kind(api_version, kind, defined)
    if row is None and undefined and "." in api_version.partition("/")[0]:
        row = kind_named(f"{kind}.{api_version.partition('/')[0]}")
    if row is None:
        raise Undecodable("kind", INVALID, _unknown(api_version, kind))
    return row


def _unknown(api_version: str, kind: str) -> str:
    """Return the error message for an unknown kind, with a suggested correction."""
    known = KINDS.get(kind)
    if known is not None:
        return f"there is no {kind} in {api_version!r}; did you mean {known.api_version!r}?"
    return f"unknown kind {kind!r} in {api_version!r}{nearest(kind, KINDS)}"


def decode_object(
    data: Any,
    defined: Defined | None = None,
    row: Kind | None = None,
    *,
    undefined: bool = False,
) -> Any:
    """Decode an API object from JSON data, or raise :class:`Undecodable`.

    ``defined`` holds custom kinds by (apiVersion, kind). ``row`` gives the kind for data that does
    not declare one, such as the items of a typed list. For ``undefined``, see :func:`row_of`.
    """
    if row is None:
        row = row_of(data, defined, undefined=undefined)
    elif not isinstance(data, dict):
        raise Undecodable("", TYPE_INVALID, "expected an object")
    body = {key: value for key, value in data.items() if key not in _HEAD}
    api_version = data.get("apiVersion", ABSENT)
    if row.cls is CustomResource:
        body["customKind"] = row.kind
        if api_version != "":
            body["apiVersion"] = row.api_version if api_version is ABSENT else api_version
    obj = decode(row.cls, body)
    overrides = {}
    if api_version is ABSENT or (row.cls is not CustomResource and api_version != row.api_version):
        overrides["apiVersion"] = api_version
    if "kind" not in data:
        overrides["kind"] = ABSENT
    return evolve(obj, rest=obj.rest.update(overrides)) if overrides else obj


def encode_object(obj: KubeObject, *, terse: bool = False) -> dict[str, Any]:
    """Encode an API object as JSON data. With ``terse``, default values are omitted."""
    row = kind_named(obj.kind)
    head: dict[str, Any] = {"apiVersion": row.api_version, "kind": row.kind}
    body = encode(obj, terse)
    if isinstance(obj, CustomResource):
        del body["customKind"]
        head["apiVersion"] = obj.api_version
        body.pop("apiVersion", None)
    for key in _HEAD:
        override = obj.rest.get(key)
        if override is ABSENT:
            del head[key]
            body.pop(key, None)
        elif override is not None:
            head[key] = override
    return head | body


_SERVERS_OWN = ("resourceVersion", "selfLink")


def as_stored(obj: Any) -> Any:
    """Return the object as the API server stores it.

    The result is in the storage version, is defaulted, and has no resourceVersion or selfLink.
    """
    rest = _without(obj.rest, _HEAD)
    metadata_rest = _without(obj.metadata.rest, _SERVERS_OWN)
    if rest is not obj.rest or metadata_rest is not obj.metadata.rest:
        obj = evolve(obj, rest=rest, metadata=evolve(obj.metadata, rest=metadata_rest))
    return kind_named(obj.kind).defaults(obj)


def _without(rest: Rest, keys: tuple[str, ...]) -> Rest:
    for key in keys if rest else ():
        rest = rest.discard(key)
    return rest if rest else NOTHING
