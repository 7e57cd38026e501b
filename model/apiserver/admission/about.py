"""What admission is asked about: an operation on an object (``admission.Attributes``)."""

from __future__ import annotations

from typing import Any

from attrs import frozen

from wavetank.model.api.kind import Kind
from wavetank.model.api.kinds import kind_named, store_key
from wavetank.model.apiserver.asks import FromCache, Part, read
from wavetank.model.apiserver.errors import forbidden
from wavetank.model.apiserver.requests import Response

CREATE, UPDATE, DELETE = "CREATE", "UPDATE", "DELETE"
RESIZE = "resize"


@frozen
class About:
    """An operation.

    ``operation``: CREATE, UPDATE or DELETE. ``obj``: as it is to be, None in a deletion. ``old``:
    as it is, None in a creation. ``subresource``: "" for the object itself. ``defined``: the row
    of a custom kind, where its definition is known.
    """

    operation: str
    obj: Any
    old: Any = None
    subresource: str = ""
    defined: Kind | None = None

    @property
    def occasion(self) -> str:
        """The subresource that is written, or else the operation."""
        return self.subresource or self.operation

    @property
    def subject(self) -> Any:
        """The object, however it is given."""
        return self.old if self.obj is None else self.obj

    @property
    def row(self) -> Kind:
        """The kind of the object."""
        return self.defined or kind_named(self.subject.kind)

    @property
    def name(self) -> str:
        """What a refusal calls the object; it may not have its name yet."""
        return str(self.subject.metadata.name or self.subject.metadata.generate_name)

    def refused(self, why: str) -> Response:
        """The answer of a plugin that does not let it in."""
        key = f"{self.subject.metadata.namespace}/{self.name}".removeprefix("/")
        return forbidden(self.subject.kind, key, why)


def looked_up(kind: str, key: str) -> Part:
    """An object that a plugin needs: from the cache, or from etcd if that has none; or None."""
    if cached := (yield FromCache(kind, key)):
        return cached.obj
    found = yield from read(store_key(kind, key))
    return None if found is None else found.value
