"""Gives the objects in the observations of a user's invariant the fields that a query shows."""

from __future__ import annotations

from collections.abc import Callable
from contextvars import ContextVar
from functools import cache, lru_cache
from operator import is_
from typing import Any

import attrs

from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.shown_queries import node_address_of, shown_object
from wavetank.model.api.json_mapping import ApiStruct
from wavetank.model.apiserver.requests import Response, Update, UpdateStatus
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.client.controller import WatchEvent
from wavetank.model.client.index import InformerCache
from wavetank.model.client.view import View
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import IdentityKey
from wavetank.model.interface import Observation

OBSERVED_STATE: ContextVar[Any] = ContextVar("observed_state", default=None)
"""The state after the step that is being checked. A monitor's arguments lack its node addresses."""

_CONTAINERS = Observation, Update, UpdateStatus, Response, KeyValue, WatchEvent, View, CachedObject
"""``Create`` is missing, because its object has not passed admission or reached a kubelet."""

_OBJECT_FIELDS = frozenset(
    ("obj", "before", "old", "value", "request", "response", "events", "view", "caches", "seen")
)


def with_shown_events(function: Callable[..., Any], position: int) -> Callable[..., Any]:
    """Wrap a function whose argument at ``position`` is an observation, or a tuple of them."""

    def call(*arguments: Any) -> Any:
        shown = as_shown_events(arguments[position])
        return function(*arguments[:position], shown, *arguments[position + 1 :])

    return call


def as_shown_events(value: Any) -> Any:
    """Return an observation, a tuple of them or a part of one, with its objects as shown."""
    cls: Any = type(value)
    if cls is tuple:
        items = tuple(map(as_shown_events, value))
        return value if all(map(is_, items, value)) else items
    if cls is InformerCache:
        return _shown_cache(IdentityKey(value))
    if issubclass(cls, ApiStruct):
        state = OBSERVED_STATE.get()
        address = "" if state is None else node_address_of(control_plane_of(state), value)
        return shown_object(value, address)
    parts = ((name, getattr(value, name)) for name in _object_fields(cls))
    changes = {name: new for name, old in parts if (new := as_shown_events(old)) is not old}
    return evolve(value, **changes) if changes else value


@cache
def _object_fields(cls: Any) -> tuple[str, ...]:
    if not (issubclass(cls, _CONTAINERS) and cls.__module__.startswith("wavetank.model.")):
        return ()
    return tuple(_OBJECT_FIELDS.intersection(attrs.fields_dict(cls) if attrs.has(cls) else ()))


@lru_cache(maxsize=256)
def _shown_cache(stored: IdentityKey[InformerCache]) -> InformerCache:
    objects = {key: as_shown_events(each) for key, each in stored.it.items()}
    return evolve(stored.it, objects=FrozenMap.in_order(objects))
