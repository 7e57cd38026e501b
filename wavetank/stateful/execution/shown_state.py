"""Makes the queries in a test's code return what kubectl shows.

The state stays the value that the model made, and wavetank's own queries see what is stored.
"""

from __future__ import annotations

from functools import cache, partial
from types import FrameType
from typing import TYPE_CHECKING, Any, NamedTuple
from weakref import ref

from wavetank.core.traces.objects_read import Query, present_queries_with
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.api.event import Event
from wavetank.model.api.kind_names import kind_name
from wavetank.model.api.kinds import store_key_of
from wavetank.model.api.meta import key_of
from wavetank.model.api.object_codec import decode_object
from wavetank.model.api.queries import ClusterQueries, to_label_selector
from wavetank.model.api.selectors import matches
from wavetank.model.api.untyped_fields import with_untyped_field
from wavetank.model.apiserver.kubelet_fields import node_address
from wavetank.model.apiserver.shown_objects import as_shown
from wavetank.model.assembled.served_cluster import bootstrap_objects
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.system_objects import without_system_objects
from wavetank.model.evolve import evolve
from wavetank.stateful.execution.unsimulated_use import note_read
from wavetank.stateful.options.named_parts import names_in_code

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution

_BOOTSTRAP_KINDS = ("PriorityClass", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding")


class _Origin(NamedTuple):
    """The ``execution`` that gave a state's ``plane`` to a test, after this many ``steps``."""

    plane: ref[Any]
    execution: ref[Execution[Any]]
    steps: int


_origins: dict[int, _Origin] = {}
"""By the identity of each control plane that is still in use."""


def show_states() -> None:
    """Start to present the results of users' queries. A process without a test is spared this."""
    present_queries_with(_present)


def hand_out_state(execution: Execution[Any]) -> None:
    """Record that the test gets the present state, which it may also query later."""
    if isinstance(execution.run.state, ClusterQueries):
        plane = control_plane_of(execution.run.state)
        forget = partial(_origins.pop, id(plane))
        _origins[id(plane)] = _Origin(
            ref(plane, forget), ref(execution), len(execution.run.actions)
        )


def _present(query: Query, caller: FrameType) -> Any:
    plane = control_plane_of(query.state)
    result = query.result
    if _hides_system_objects(query):
        result = without_system_objects(plane.config, result)
    origin = _origins.get(id(plane))
    if origin is None or _is_called_by_model(caller):
        return result
    if query.name == "get":
        result = () if result is None else (result,)
    objects = tuple([as_shown(each, _node_address(plane, each)) for each in result])
    if (execution := origin.execution()) is not None:
        given = _arguments_of(query)
        kind = kind_name(given["kind"])
        names = names_in_code(type(execution.machine))
        if "resourceVersion" in names:  # otherwise objects are equal if their contents are
            objects = tuple(_with_resource_version(plane, each) for each in objects)
        if kind == Event.kind:
            objects = _with_unstored(
                objects, execution.events.objects(execution.run, origin.steps), given
            )
        elif kind in _BOOTSTRAP_KINDS and not _hides_system_objects(query):
            objects = _with_unstored(objects, _bootstrap_objects(kind), given)
        note_read(execution.gaps, plane, kind, objects, names)
    return next(iter(objects), None) if query.name == "get" else objects


def _hides_system_objects(query: Query) -> bool:
    return query.name == "objects" and not any(map(query.options.get, ("system", "labels")))


def _arguments_of(query: Query) -> dict[str, Any]:
    if query.name not in ("objects", "get"):
        return {"kind": "Pod"}
    parameters = ("kind", "key" if query.name == "get" else "namespace")
    return dict(zip(parameters, query.args, strict=False), **query.options)


def _with_resource_version(plane: ControlPlane, obj: Any) -> Any:
    version = str(plane.store.keys[store_key_of(obj)].mod_revision)
    return evolve(obj, metadata=with_untyped_field(obj.metadata, "resourceVersion", version))


@cache
def _bootstrap_objects(kind: str) -> tuple[Any, ...]:
    return tuple(map(decode_object, bootstrap_objects(kind)))


def _node_address(plane: ControlPlane, obj: Any) -> str:
    """Return the address of a Node or of a pod's node, or ""."""
    if obj.kind not in ("Pod", "Node"):
        return ""
    name = obj.spec.node_name if obj.kind == "Pod" else obj.metadata.name
    if (machine := plane.machines.get(name)) is None:
        return ""
    for each in machine.node.status.rest.get("addresses") or ():
        if each.get("type") == "InternalIP":
            return str(each.get("address"))
    return node_address(plane.nodes.index(name))


def _is_called_by_model(frame: FrameType) -> bool:
    """Return whether the code is an invariant or a fault of the model, as a hunt also runs them."""
    while not (module := frame.f_globals.get("__name__", "")).startswith("wavetank."):
        if frame.f_back is None:
            break
        frame = frame.f_back
    return str(module).startswith(("wavetank.invariants.", "wavetank.model.", "wavetank.core."))


def _with_unstored(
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
