"""View of the ``served`` model: the ``kube`` view plus a lane for external clients."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any

from attrs import evolve

from wavetank.core.scene import Arrow, Event, Fate, MessageKind
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.kind_table import KINDS
from wavetank.model.apiserver.watching import WatchEvent
from wavetank.model.cluster.clients import (
    Bookmark,
    Call,
    Deliver,
    HangUp,
    Responded,
    WatchEventsDelivered,
    open_client_watches,
)
from wavetank.model.cluster.cluster import CLIENTS_PROCESS, ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action, Transition
from wavetank.report.model_views.api_values import (
    describe_request_values,
    describe_response_values,
    describe_values,
)
from wavetank.report.model_views.kube import SCENE as KUBE
from wavetank.report.model_views.kube_events import format_http_status, kube_events
from wavetank.report.model_views.kube_lanes import process_lane, server_lane
from wavetank.report.model_views.objects import without_default_namespace as short

EXTERNAL_CLIENTS_ID = process_lane(CLIENTS_PROCESS).identity


CLIENT_ACTIONS = (Bookmark, Call, Deliver, HangUp)
"""The action types that involve external clients."""


def served_arrow(plane: ControlPlane, action: Action) -> Arrow | None:
    """Return the arrow for a client's request or a watch delivery, else as in ``kube``."""
    connected_to = plane.connections[CLIENTS_PROCESS]
    if isinstance(action, Call):
        server = server_lane(action.server or connected_to).identity
        request = f"{action.method} {action.path}"
        return Arrow(EXTERNAL_CLIENTS_ID, server, request, action.method)
    if isinstance(action, Deliver):
        watch = open_client_watches(plane).get(action.watch)
        server = server_lane((watch and watch.server) or connected_to).identity
        return Arrow(server, EXTERNAL_CLIENTS_ID, f"events for {action.watch}", "events")
    return KUBE.arrow(plane, action)


def served_actor_lanes(action: Action) -> tuple[str, ...]:
    """Return the external clients' lane ID for a client action, else as in ``kube``."""
    return (EXTERNAL_CLIENTS_ID,) if isinstance(action, CLIENT_ACTIONS) else KUBE.actors(action)


def _watch_arrow(server: str, event: WatchEvent) -> Arrow:
    """Return the arrow for an event whose object is JSON. A bookmark or an error names none."""
    data: Any = event.object
    meta = data.get("metadata") or {}
    if not meta.get("name"):
        fate = Fate.REJECTED if event.type == "ERROR" else Fate.DELIVERED
        label = event.summary()
        return Arrow(server, EXTERNAL_CLIENTS_ID, label, fate=fate, traffic=MessageKind.WATCH)
    key = "/".join(filter(None, (meta.get("namespace"), meta["name"])))
    group = data.get("apiVersion", "").rpartition("/")[0]
    kind = data.get("kind", "")
    name = f"{kind if kind in KINDS else f'{kind}.{group}'} {key}"
    label = f"{event.type} {short(name)}"
    return Arrow(
        server,
        EXTERNAL_CLIENTS_ID,
        label,
        traffic=MessageKind.WATCH,
        detail=describe_values(thaw(data)),
        about=(name,),
    )


def client_events(
    plane: ControlPlane,
    action: Action,
    done: Transition[Any],
    inner: Callable[[Transition[Any]], Iterable[Event]],
) -> Iterator[Event]:
    """Yield an external client's request, the ``inner`` events of the cluster, and the response."""
    client_arrow = served_arrow(plane, action) if isinstance(action, CLIENT_ACTIONS) else None
    server = server_lane(
        getattr(action, "server", "") or plane.connections[CLIENTS_PROCESS]
    ).identity
    if client_arrow is not None and isinstance(action, Call):
        values = describe_request_values(action.request)
        yield evolve(client_arrow, traffic=MessageKind.REQUEST, detail=values)
    others = (
        each for each in done.observed if not isinstance(each, Responded | WatchEventsDelivered)
    )
    yield from inner(Transition(done.state, tuple(others)))
    for each in done.observed:
        if isinstance(each, WatchEventsDelivered):
            source = client_arrow.source if client_arrow else server
            yield from (_watch_arrow(source, event) for event in each.events)
        elif isinstance(each, Responded):
            code = each.response.code
            fate = Fate.DELIVERED if code < 400 else Fate.REJECTED
            is_no_op = _is_no_op(action, done, each)
            yield Arrow(
                server,
                EXTERNAL_CLIENTS_ID,
                format_http_status(code) + (", nothing changed" if is_no_op else ""),
                fate=fate,
                traffic=MessageKind.RESPONSE,
                detail=describe_response_values(each.response),
            )


def _is_no_op(action: Action, done: Transition[Any], responded: Responded) -> bool:
    """Return whether an update has succeeded in the step that sent it, and without a write."""
    is_update = isinstance(action, Call) and action.method in ("PUT", "PATCH")
    has_written = any(isinstance(each, ApiEvent) for each in done.observed)
    return is_update and responded.response.ok and not has_written


def served_events(
    plane: ControlPlane, action: Action, done: Transition[ControlPlane]
) -> Iterator[Event]:
    """Yield the events of a small step, including those of external clients."""
    return client_events(plane, action, done, lambda rest: kube_events(plane, action, rest))


SCENE = evolve(KUBE, arrow=served_arrow, actors=served_actor_lanes, events=served_events)
