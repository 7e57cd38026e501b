"""Makes the queries in a user's invariant return what kubectl shows, in any test or command."""

from __future__ import annotations

from functools import cache, lru_cache
from types import FrameType
from typing import Any
from warnings import warn_explicit

from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.query_hooks import Query, present_queries_with
from wavetank.invariants.shown_equality import equated_with
from wavetank.model.api.event import Event
from wavetank.model.api.kind_names import kind_name
from wavetank.model.api.meta import key_of
from wavetank.model.api.object_codec import decode_object
from wavetank.model.api.queries import to_label_selector
from wavetank.model.api.selectors import matches
from wavetank.model.apiserver.shown_objects import as_shown
from wavetank.model.assembled.served_cluster import bootstrap_objects
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.system_objects import without_system_objects
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import IdentityKey

_BOOTSTRAP_KINDS = ("PriorityClass", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding")


def show_objects_to_invariants() -> None:
    """Start to present the results. A process without a user's invariant is spared this."""
    present_queries_with(_present)


def _present(query: Query, caller: FrameType) -> Any:
    if not calling_module(caller).startswith("wavetank.invariants."):
        return query.result
    is_about_events = kind_name(arguments_of(query)["kind"]) == Event.kind
    if is_about_events and not control_plane_of(query.state).config.complete:
        _warn_of_events(caller)
    return as_result_of(query, shown_objects_of(query))


def _warn_of_events(caller: FrameType) -> None:
    warn_explicit(
        f"{caller.f_code.co_name} sees no Events of the simulated components, because a state does "
        "not store them; read them in an @invariant() method of a machine, or in a plain test",
        UserWarning,
        caller.f_code.co_filename,
        caller.f_lineno,
        registry=caller.f_globals.setdefault("__warningregistry__", {}),
    )


def calling_module(frame: FrameType) -> str:
    """Return the module of wavetank that has called a user's code, or else the outermost one."""
    while not (module := frame.f_globals.get("__name__", "")).startswith("wavetank."):
        if frame.f_back is None:
            break
        frame = frame.f_back
    return str(module)


def stored_objects_of(query: Query) -> tuple[Any, ...]:
    """Return the objects that a query has found, without the system objects that it hides."""
    if _hides_system_objects(query):
        return without_system_objects(control_plane_of(query.state).config, query.result)
    return () if query.result is None else query.results()


def shown_objects_of(query: Query) -> tuple[Any, ...]:
    """Return a query's objects as kubectl shows them, as far as its state alone decides that."""
    plane = control_plane_of(query.state)
    stored = stored_objects_of(query)
    objects = _all_shown(IdentityKey(stored), tuple([node_address_of(plane, e) for e in stored]))
    given = arguments_of(query)
    if (kind := kind_name(given["kind"])) in _BOOTSTRAP_KINDS and not _hides_system_objects(query):
        return with_unstored(objects, _bootstrap_objects(kind), given)
    return objects


def as_result_of(query: Query, objects: tuple[Any, ...]) -> Any:
    """Return objects in the form in which this query returns them."""
    return next(iter(objects), None) if query.name == "get" else objects


@lru_cache(maxsize=256)
def _all_shown(stored: IdentityKey[tuple[Any, ...]], addresses: tuple[str, ...]) -> tuple[Any, ...]:
    """The same tuple gives the same one, because ``reads=`` and ``when=`` compare identities."""
    return tuple(map(shown_object, stored.it, addresses))


def shown_object(stored: Any, address: str) -> Any:
    """Return an object as kubectl shows it, equal to the stored one. ``address`` is its node's."""
    return _shown_object(IdentityKey(stored), address)


@lru_cache(maxsize=4096)
def _shown_object(key: IdentityKey[Any], address: str) -> Any:
    stored = key.it
    shown = as_shown(stored, address)
    for name in ("spec", "status"):
        if (part := getattr(shown, name, None)) is not getattr(stored, name, None):
            shown = evolve(shown, **{name: _interned(IdentityKey(getattr(stored, name)), part)})
    return equated_with(stored, shown)


@lru_cache(maxsize=4096)
def _interned(stored: IdentityKey[Any], shown: Any) -> Any:
    """The cache makes a part that a write keeps the same object before and after it."""
    return shown


def _hides_system_objects(query: Query) -> bool:
    if query.name != "objects" or query.options.get("system"):
        return False
    labels = query.options.get("labels")
    return not labels or matches(to_label_selector(labels), FrozenMap())


def arguments_of(query: Query) -> dict[str, Any]:
    """Return a query's arguments by name. They always include ``kind``."""
    if query.name not in ("objects", "get"):
        return {"kind": "Pod"}
    parameters = ("kind", "key" if query.name == "get" else "namespace")
    return dict(zip(parameters, query.args, strict=False), **query.options)


@cache
def _bootstrap_objects(kind: str) -> tuple[Any, ...]:
    return tuple(map(decode_object, bootstrap_objects(kind)))


def node_address_of(plane: ControlPlane, obj: Any) -> str:
    """Return the address of a Node or of a pod's node, or ""."""
    if obj.kind not in ("Pod", "Node"):
        return ""
    name = obj.spec.node_name if obj.kind == "Pod" else obj.metadata.name
    if (machine := plane.machines.get(name)) is None:
        return ""
    return machine.address


def with_unstored(
    stored: tuple[Any, ...], others: tuple[Any, ...], given: dict[str, Any]
) -> tuple[Any, ...]:
    """Add to a query's result those of ``others``, which have no owners, that it selects."""
    selector = to_label_selector(given.get("labels") or {})
    selected = (
        each
        for each in others
        if given.get("namespace") in (None, "", each.metadata.namespace)
        and given.get("key") in (None, each.metadata.name, key_of(each))
        and given.get("owner") is None
        and matches(selector, each.metadata.labels)
    )
    by_key = {key_of(each): each for each in (*selected, *stored)}
    return tuple(by_key[key] for key in sorted(by_key))
