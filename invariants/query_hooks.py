"""Records the queries that a user's code makes, for reports and warnings. No result is changed."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import wraps
from types import FrameType
from typing import Any, NamedTuple
from warnings import warn_explicit

from wavetank.model.api.kind_names import kind_name
from wavetank.model.api.queries import WORKLOAD_DEPENDENTS, ClusterQueries

WORKLOAD_QUERIES = ("pods_of", "ready_pods", "serving_pods")
SERVICE_QUERIES = ("endpoints", "ready_endpoints", "serving_endpoints")
REQUEST_QUERY = "failing_requests"
STALE_QUERY = "stale_containers"

_MODEL_SHARED_QUERIES = ("objects", "get", "pods_on_node")
"""Queries that the model also uses. They count only if the user's code calls them."""

_OBJECT_QUERIES = (*WORKLOAD_QUERIES, *_MODEL_SHARED_QUERIES)

_UNRECORDED_MODULES = ("wavetank.model.", "wavetank.core.traces.objects_read", __name__)

_WATCHED_QUERIES = (
    *WORKLOAD_QUERIES,
    *SERVICE_QUERIES,
    REQUEST_QUERY,
    STALE_QUERY,
    *_MODEL_SHARED_QUERIES,
)


class Query(NamedTuple):
    """A call of the method ``name`` of a ``state``, and its ``result``."""

    name: str
    state: Any
    args: tuple[Any, ...]
    options: Mapping[str, Any]
    result: Any

    def results(self) -> tuple[Any, ...]:
        """Return the result as a tuple. Stale containers are represented by their pods."""
        if self.name == STALE_QUERY:
            return tuple(self.state.get("Pod", each.pod) for each in self.result)
        return self.result if isinstance(self.result, tuple) else (self.result,)

    def kind(self) -> str:
        """Return the kind of the objects that a query for objects returns."""
        if self.name not in ("objects", "get"):
            return "Pod"
        return kind_name(self.args[0] if self.args else self.options["kind"])

    def subject(self) -> Any:
        """Return the workload or Service that the query names, or None."""
        if self.name not in (*WORKLOAD_QUERIES, *SERVICE_QUERIES):
            return None
        names = ("service" if self.name in SERVICE_QUERIES else "workload", "namespace")
        given = {**dict(zip(names, self.args, strict=False)), **self.options}
        target = given[names[0]]
        kind = given.get("kind")
        if not isinstance(target, str):
            return target
        kinds = ("Service",) if names[0] == "service" else tuple(WORKLOAD_DEPENDENTS)
        if namespace := given.get("namespace"):
            target = f"{namespace}/{target.rpartition('/')[2]}"
        return self.state._find(target, (kind_name(kind),) if kind else kinds)


QueryListener = Callable[[Query, FrameType], None]
"""Is given each query, and the frame that made it."""

_listeners: list[QueryListener] = []
_user_listeners: list[QueryListener] = []
_originals: dict[str, Any] = {}
_listener_counts: Counter[str] = Counter()


@contextmanager
def listening_to_queries(
    listener: QueryListener, names: Sequence[str] = _WATCHED_QUERIES
) -> Iterator[None]:
    """Call ``listener`` after each query of a cluster, except those that the model makes.

    Queries that are in no listener's ``names`` are left out, and cost nothing.
    """
    _watch(names)
    _listeners.append(listener)
    try:
        yield
    finally:
        _listeners.remove(listener)
        _listener_counts.subtract(names)
        for name in (each for each in names if not _listener_counts[each]):
            if (original := _originals.pop(name)) is None:
                delattr(ClusterQueries, name)
            else:
                setattr(ClusterQueries, name, original)


def _watch(names: Sequence[str]) -> None:
    for name in names:
        _listener_counts[name] += 1
        if name not in _originals:
            _originals[name] = vars(ClusterQueries).get(name)
            setattr(ClusterQueries, name, _watched(name))


def listen_to_users_queries(listener: QueryListener) -> None:
    """From now on, call ``listener`` after each query for objects in a user's own code."""
    if listener not in _user_listeners:
        _user_listeners.append(listener)
        _watch(_OBJECT_QUERIES)


def warn_of_missing_events(query: Query, caller: FrameType) -> None:
    """Warn if a user's code asks for the Events, which only a test's state has."""
    plane = getattr(query.state, "plane", query.state)
    if query.kind() == "Event" and not plane.config.complete and plane.past_events is None:
        warn_explicit(
            f"{caller.f_code.co_name} sees no Events of the simulated components, because a state "
            "does not store them; query self.state in a machine, or cluster.state in a plain test",
            UserWarning,
            caller.f_code.co_filename,
            caller.f_lineno,
            registry=caller.f_globals.setdefault("__warningregistry__", {}),
        )


def _state_of_run(state: Any) -> Any:
    """Return the state of which a test has got this copy. Reports find a step by its identity."""
    original = getattr(getattr(state, "plane", state).past_events, "state", None)
    if not hasattr(state, "plane"):
        original = getattr(original, "plane", original)
    return original if original == state else state


def _caller(frame: FrameType) -> FrameType:
    while "FORWARDS_QUERIES" in frame.f_globals and frame.f_back is not None:
        frame = frame.f_back
    return frame


@contextmanager
def unrecorded_queries() -> Iterator[None]:
    """Keep the block's queries from the listeners, since no check depends on them."""
    outer = _listeners[:]
    _listeners.clear()
    try:
        yield
    finally:
        _listeners[:] = outer


def is_listening(listener: QueryListener) -> bool:
    """Return whether an enclosing block has registered this listener."""
    return listener in _listeners


def report_failed_call(name: str, state: Any, *args: Any, objects: tuple[Any, ...] = ()) -> None:
    """Notify the listeners of a call that has failed, and of the objects that it waits for."""
    for listener in _listeners:
        listener(Query(name, state, args, {}, objects), sys._getframe(1))


def _watched(name: str) -> Callable[..., Any]:
    query = getattr(ClusterQueries, name)
    ignored = "wavetank." if name in _MODEL_SHARED_QUERIES else _UNRECORDED_MODULES

    @wraps(query)
    def notify(state: Any, /, *args: Any, **options: Any) -> Any:
        result = query(state, *args, **options)
        frame = _caller(sys._getframe(1))
        module = frame.f_globals.get("__name__", "")
        if module.startswith(ignored):
            return result
        if name in _OBJECT_QUERIES and not module.startswith("wavetank."):
            for listener in _user_listeners:
                listener(Query(name, state, args, options, result), frame)
        for listener in _listeners:
            listener(Query(name, _state_of_run(state), args, options, result), frame)
        return result

    return notify


def result_size(query: Query) -> int:
    """Return the number of objects found, or for a query of requests whether all succeed."""
    if query.name == REQUEST_QUERY:
        return not query.result
    return len(query.result) if isinstance(query.result, tuple) else query.result is not None
