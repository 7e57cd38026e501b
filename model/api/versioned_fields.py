"""``metadata.rest["resourceVersion"]``, a released spelling of ``metadata.resource_version``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.model.frozen_map import FrozenMap

_KEY = "resourceVersion"


class VersionedFields(FrozenMap[str, Any]):
    """Untyped metadata in which the version can be looked up. It is no entry, so not compared."""

    __slots__ = ("_version",)
    _version: str

    def __new__(cls, entries: Mapping[str, Any], version: str) -> VersionedFields:
        """Return a map that equals ``entries``, which must be in key order."""
        fields: Any = dict.__new__(cls)  # type: ignore[type-var]
        dict.update(fields, entries)
        fields._way = None
        fields._version = version
        return fields  # type: ignore[no-any-return]

    def __missing__(self, key: str) -> str:
        if key != _KEY:
            raise KeyError(key)
        return self._version

    def __contains__(self, key: object) -> bool:
        return key == _KEY or super().__contains__(key)

    def get(self, key: str, default: Any = None) -> Any:
        """Return the version, the value of an entry, or ``default``."""
        return self._version if key == _KEY else super().get(key, default)

    def discard(self, key: str) -> FrozenMap[str, Any]:
        """Return an ordinary map without ``key``."""
        return FrozenMap(self.items()).discard(key)

    def __reduce__(self) -> tuple[Any, ...]:
        return VersionedFields, (dict(self), self._version)
