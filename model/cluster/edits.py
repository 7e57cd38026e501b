"""Configuration of general user edits: patches and deletions of objects that match a pattern.

A pattern is a key (``default/web``, ``n1``) or a prefix followed by ``*`` (``default/web-*``), so
it can also address objects that controllers create. ``edit_operations.py`` has the operations.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from attrs import field

from wavetank.model.api.json_mapping import FrozenJson
from wavetank.model.apiserver.requests import PATCH_TYPES, describe_patch
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen


def _freeze_json(value: Any) -> FrozenJson:
    """Convert JSON data, frozen or not, to a frozen value. Raises ``ValueError``."""
    if isinstance(value, dict | FrozenMap):
        return FrozenMap({str(key): _freeze_json(item) for key, item in value.items()})
    if isinstance(value, list | tuple):
        return tuple(map(_freeze_json, value))
    if value is not None and not isinstance(value, str | int):
        raise ValueError(f"body: expected JSON with whole numbers only, found {value!r}")
    return value


@lru_cache(maxsize=1024)
def _body_text(body: FrozenJson) -> str:
    return str(body)


def _validate_key_pattern(edit: Any, attribute: Any, name: str) -> None:
    if not name or "*" in name[:-1]:
        raise ValueError(f"name: expected a key, or a prefix followed by *, found {name!r}")


def one_of_validator(*choices: object) -> Any:
    """Return an attrs validator that accepts only ``choices``, and lists them in its error."""

    def validate(instance: Any, attribute: Any, value: object) -> None:
        if value not in choices:
            expected = ", ".join(map(repr, choices))
            raise ValueError(f"{attribute.name}: expected one of {expected}, found {value!r}")

    return validate


@frozen
class ObjectPatch:
    """A patch that users may send, as with ``kubectl patch``.

    - ``kind``, ``name``: the kind of the target objects, and a pattern for their keys.
    - ``body``: the patch, as dicts and lists or as frozen JSON. An ownerReference in
      ``metadata.ownerReferences`` that has no ``uid`` gets that of the existing owner.
    - ``type``: ``merge``, ``strategic``, ``json``, or ``apply`` for a forced server-side apply. All
      applies share one field manager, so each removes the fields that only the previous one set.
    - ``subresource``: "" for the object itself, or for example ``status`` or ``scale``.
    """

    kind: str
    name: str = field(validator=_validate_key_pattern)
    body: FrozenJson = field(converter=_freeze_json)
    type: str = field(default="merge", validator=one_of_validator(*PATCH_TYPES))
    subresource: str = ""

    def __attrs_post_init__(self) -> None:
        is_list = self.type == "json"
        if not isinstance(self.body, tuple if is_list else FrozenMap):
            expected = "a list of operations" if is_list else "an object"
            raise ValueError(f"body: expected {expected} for a patch of type {self.type}")

    def mentions(self, name: str) -> bool:
        """Return whether a field name occurs anywhere in the patch."""
        return name in _body_text(self.body)

    def summary(self) -> str:
        """Describe the patch, for example ``Pod: removes metadata.labels.app``."""
        target = f"{self.kind}/{self.subresource}" if self.subresource else self.kind
        return f"{target}: {describe_patch(self.body, self.type)}"


@frozen
class ObjectDeletion:
    """A deletion that users may request, as with ``kubectl delete``.

    - ``kind``, ``name``: the kind of the target objects, and a pattern for their keys.
    - ``propagation``: Background, Foreground or Orphan; "" for the kind's default.
    - ``grace``: the grace period in seconds; None for the object's own.
    - ``evict``: use the Eviction API, which respects PodDisruptionBudgets. Only for pods, and
      without the other two options.
    """

    kind: str
    name: str = field(validator=_validate_key_pattern)
    propagation: str = field(
        default="", validator=one_of_validator("", "Background", "Foreground", "Orphan")
    )
    grace: int | None = None
    evict: bool = False

    def __attrs_post_init__(self) -> None:
        if self.evict and (self.kind != "Pod" or self.propagation or self.grace is not None):
            raise ValueError("evict: expected kind Pod, with neither propagation nor grace")

    def summary(self) -> str:
        """Describe the deletion, for example ``Pod: gracePeriodSeconds=0``."""
        options = (
            "eviction" if self.evict else "",
            f"propagationPolicy={self.propagation}" if self.propagation else "",
            "" if self.grace is None else f"gracePeriodSeconds={self.grace}",
        )
        return f"{self.kind}: {', '.join(filter(None, options))}".removesuffix(": ")


@frozen
class WrittenManifest:
    """A manifest without the defaults that its object has, as client-side apply needs it.

    - ``json``: the fields that its author wrote.
    - ``original``: the same of the manifest that created the initial object, or "". It counts as
      the last applied one until the object has the annotation of a later apply.
    """

    json: str
    original: str = ""


@frozen
class ApiRequest:
    """An HTTP request that users may send to the API server (``api_requests.py``).

    - ``method``, ``query``: the HTTP method, and the query string. A list whose query ends with
      ``&continue=`` asks for the second page.
    - ``collection``: the path of a collection, such as ``/api/v1/namespaces/default/pods``.
    - ``name``, ``subresource``: the object, also if a POST creates it; "" for the collection.
    - ``body``: JSON text. A PUT without a body sends the object back as it was read.
    - ``type``: the type of a patch.
    - ``is_arbitrary``: the request may break any rule of the API. Otherwise, it is valid except for
      the rules that the invariants restate, so they can judge a rejection.
    """

    method: str = field(validator=one_of_validator("GET", "POST", "PUT", "PATCH", "DELETE"))
    collection: str
    name: str = ""
    subresource: str = ""
    query: str = ""
    body: str = ""
    type: str = field(default="", validator=one_of_validator("", *PATCH_TYPES))
    is_arbitrary: bool = True

    @property
    def target(self) -> str:
        """The path of the object, or of the collection."""
        return f"{self.collection}/{self.name}" if self.name else self.collection

    @property
    def url(self) -> str:
        """The path and query of the request."""
        path = self.collection if self.method == "POST" else self.target
        path = f"{self.target}/{self.subresource}" if self.subresource else path
        return f"{path}?{self.query}" if self.query else path

    def summary(self) -> str:
        """Describe the request in one line."""
        body = self.body if len(self.body) <= 240 else f"{self.body[:237]}..."
        return " ".join(filter(None, (self.method, self.url, self.type and f"({self.type})", body)))
