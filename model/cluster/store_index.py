"""Finds stored objects by name, owner or Service, without listing their kind."""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from typing import Any

from wavetank.model.api.meta import key_of
from wavetank.model.api.service import SERVICE_NAME_LABEL, EndpointSlice
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.map_index import MapIndex

StoredObjects = FrozenMap[str, KeyValue]


def _terms(stored: KeyValue) -> tuple[Hashable, ...]:
    meta = getattr(stored.value, "metadata", None)
    if meta is None:  # etcd's other clients store what they like
        return ()
    terms: tuple[Hashable, ...] = (meta.name,)
    for owner in meta.owner_references:
        terms += (("owner", owner.uid),)
    if stored.value.kind == EndpointSlice.kind:
        terms += (("service", f"{meta.namespace}/{meta.labels.get(SERVICE_NAME_LABEL, '')}"),)
    return terms


_keys_with = MapIndex(_terms).keys_with


def stored_named(stored: StoredObjects, prefixes: tuple[str, ...], name: str) -> list[Any]:
    """Return the objects under these prefixes that have this name or key, by prefix and key."""
    keys = _keys_with(stored, (name, name.partition("/")[2]) if "/" in name else (name,))
    keys = [key for key in keys if key.startswith(prefixes)]
    if len(keys) > 1:
        keys = [key for prefix in prefixes for key in keys if key.startswith(prefix)]
    objects = [stored[key].value for key in keys]
    return [obj for obj in objects if name == obj.metadata.name or name == key_of(obj)]


def stored_dependents(stored: StoredObjects, prefix: str, uids: Iterable[str]) -> tuple[Any, ...]:
    """Return the objects under the prefix that have one of these owners, by key."""
    keys = _keys_with(stored, [("owner", uid) for uid in uids])
    return tuple([stored[key].value for key in keys if key.startswith(prefix)])


class AnswerCache:
    """Answers that depend only on a configuration and on the objects under some prefixes.

    Most steps write something else, such as a Lease, and so leave all answers valid.
    """

    def __init__(self, prefixes: tuple[str, ...]) -> None:
        self._prefixes = prefixes
        self._last: tuple[object, StoredObjects, dict[Hashable, Any]] = None, FrozenMap(), {}

    def answers(self, config: object, stored: StoredObjects) -> dict[Hashable, Any]:
        """Return the answers that are valid for these objects. The caller adds to them."""
        last_config, last_stored, answers = self._last
        if config is last_config and stored is last_stored:
            return answers
        changed = stored.keys_changed(last_stored) if config is last_config else None
        if changed is None or any(key.startswith(self._prefixes) for key in changed):
            answers = {}
        self._last = config, stored, answers
        return answers


@memoize_last_call
def stored_slices(stored: StoredObjects, service: str) -> list[EndpointSlice]:
    """Return the EndpointSlices of the Service with this key, by key."""
    return [stored[key].value for key in _keys_with(stored, [("service", service)])]
