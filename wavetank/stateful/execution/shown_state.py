"""Makes the queries in a test's code return what kubectl shows.

The state stays the value that the model made, and wavetank's own queries see what is stored.
"""

from __future__ import annotations

from functools import partial
from types import FrameType
from typing import TYPE_CHECKING, Any, NamedTuple
from weakref import ref

from wavetank.core.traces.objects_read import Query, present_queries_with
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.api.event import Event
from wavetank.model.api.kind_names import kind_name
from wavetank.model.api.meta import key_of
from wavetank.model.api.queries import ClusterQueries
from wavetank.model.apiserver.kubelet_fields import node_address
from wavetank.model.apiserver.shown_objects import as_shown
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.system_objects import without_system_objects

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import Execution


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
    if query.name == "objects" and not (query.options.get("system") or query.options.get("labels")):
        result = without_system_objects(plane.config, result)
    origin = _origins.get(id(plane))
    if origin is None or _is_called_by_model(caller):
        return result
    execution = origin.execution()
    if execution is not None and query.name in ("objects", "get"):
        names = ("kind", "key" if query.name == "get" else "namespace")
        given = dict(zip(names, query.args, strict=False), **query.options)
        kind = kind_name(given["kind"])
        if kind == Event.kind:
            return _with_events(
                result, execution.events.objects(execution.run, origin.steps), given
            )
    if isinstance(result, tuple):
        return tuple([as_shown(each, _node_address(plane, each)) for each in result])
    return result and as_shown(result, _node_address(plane, result))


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


def _with_events(stored: Any, events: tuple[Event, ...], given: dict[str, Any]) -> Any:
    """Add the components' Events to a query's result. They have no labels or owners."""
    if namespace := given.get("namespace"):
        events = tuple(each for each in events if each.metadata.namespace == namespace)
    if "key" in given:
        named = (each for each in events if given["key"] in (each.metadata.name, key_of(each)))
        return stored or next(named, None)
    if given.get("labels") or given.get("owner"):
        return stored
    return tuple(sorted((*stored, *events), key=key_of))
