"""Arrows and notes for Kubernetes: API requests, responses, watch events and stale caches.

Everything is derived from a small step's action, its observations and the states around it.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator
from http import HTTPStatus
from typing import Any, TypeGuard

from attrs import evolve

from wavetank.core.scene import Arrow, Event, Fate, MessageKind, Note
from wavetank.model.apiserver.requests import Request, describe_request, request_target
from wavetank.model.apiserver.watch_cache import NO_OBJECTS, WatchCacheEvent, split_stream_key
from wavetank.model.client.observed import (
    Answered,
    Asked,
    NodesEvaluated,
    Notified,
    OfElection,
    ReconcileBegan,
    ReconcileRan,
)
from wavetank.model.cluster.cluster import ControlPlane, split_informer_name
from wavetank.model.cluster.failures import OfWatch
from wavetank.model.cluster.observed import ABANDONED_WRITER_SUFFIX, ApiEvent, Bound
from wavetank.model.cluster.process_actions import PROGRAMS_WITH_REQUEST, Relist, Restart, Send
from wavetank.model.cluster.programs import OfProgram
from wavetank.model.cluster.servers import ServerReceives
from wavetank.model.fault_impact import impact_of, stops
from wavetank.model.interface import Action, Observation, Transition
from wavetank.model.semantic_types import ProcessName
from wavetank.report.model_views.caches import (
    stale_informer_objects,
    stale_watch_cache_objects,
    watched_streams,
)
from wavetank.report.model_views.kube_lanes import (
    OBJECTS_LANE,
    node_lane,
    process_lane,
    server_lane,
)
from wavetank.report.model_views.objects import describe_changes, object_name, summarize_main_fields
from wavetank.report.model_views.objects import without_default_namespace as short

MAX_STALE_OBJECTS_SHOWN = 8
"""Maximum number of undelivered events, and of stale objects, drawn for one reconcile."""


def kube_events(
    plane: ControlPlane, action: Action, done: Transition[ControlPlane], writer: str = ""
) -> list[Event]:
    """Return the events of one small step.

    ``writer`` is the lane ID of the etcd member that applied the step's writes, if any.
    """
    step = _StepEventCollector(plane, action, done, writer)
    step.add_action()
    for observation in step.observed:
        step.add_observation(observation)
    step.add_delayed_response()
    step.add_unexplained_changes()
    return step.events


def request_flow_id(process: str, request: Any) -> str:
    """Return the flow ID of a process's API request."""
    return f"{process}: {describe_request(request)}"


def request_object_names(request: Any) -> tuple[str, ...]:
    """Return the name of the object that a request addresses, unless it is yet to be generated."""
    if not isinstance(request, Request):
        return ()
    kind, key = request_target(request)
    return (f"{kind} {key}",) if key and not key.endswith("/") else ()


def format_http_status(code: int, reason: str = "") -> str:
    """Return an HTTP status with its reason: ``409 Conflict``."""
    phrase = reason or next((each.phrase for each in HTTPStatus if each == code), "")
    return f"{code} {phrase}".rstrip()


def watch_arrows(source: str, target: str, events: Iterable[Any]) -> Iterator[Arrow]:
    """Yield an arrow for each delivered watch event."""
    for event in events:
        name = f"{event.kind} {event.key}"
        yield Arrow(
            source, target, f"{event.type} {short(name)}", traffic=MessageKind.WATCH, about=(name,)
        )


def sends_request(action: Action) -> TypeGuard[OfProgram]:
    """Return whether an action sends a request, with or without a fault."""
    return isinstance(action, Send) or impact_of(action).target == "request"


class _StepEventCollector:
    """Collects the events of one small step. A request, its write and its reply share an arrow."""

    def __init__(
        self, plane: ControlPlane, action: Action, done: Transition[ControlPlane], writer: str
    ) -> None:
        self.before, self.after, self.action, self.writer = plane, done.state, action, writer
        self.observed = [o.seen if isinstance(o, OfElection) else o for o in done.observed]
        self.events: list[Event] = []
        self._requests: dict[str, int] = {}

    def _server(self, process: str) -> str:
        return server_lane(self.after.connections[ProcessName(process)]).identity

    def _lane(self, process: str) -> str:
        return process_lane(ProcessName(process)).identity

    def add_action(self) -> None:
        action, plane = self.action, self.before
        if sends_request(action):
            number = PROGRAMS_WITH_REQUEST.number(plane, action)
            if number is not None:
                self._request(
                    action.process, plane.processes[action.process].running[number].request
                )
        elif isinstance(action, OfWatch) and stops(action, "watch"):
            process, stream = split_informer_name(action.informer)
            closed = f"{stream.partition('@')[0]} watch closed"
            self.events.append(self._watch(process, closed, Fate.LOST))
            self._undelivered(process, (stream,), Fate.LOST)
        elif isinstance(action, Restart) and (
            streams := watched_streams(self.after, action.process)
        ):
            self._list(action.process, streams)
        elif isinstance(action, ServerReceives) and plane.etcd is None:
            self._etcd_event(action.server)

    def _etcd_event(self, server: str) -> None:
        old, new = (state.servers[server].cache for state in (self.before, self.after))
        if old is None or new is None:
            return
        names = tuple(
            f"{kind} {key}"
            for kind, was, now in new.objects.changes_from(old.objects)
            for key, _, _ in (now or NO_OBJECTS).changes_from(was or NO_OBJECTS)
        )
        text = f"revision {new.revision}: {short(', '.join(names)) or 'no change'}"
        self.events.append(
            Arrow(
                OBJECTS_LANE.identity,
                server_lane(server).identity,
                text,
                traffic=MessageKind.WATCH,
                about=names,
                minor=True,
            )
        )

    def _watch(self, process: str, text: str, fate: Fate, about: tuple[str, ...] = ()) -> Arrow:
        return Arrow(
            self._server(process),
            self._lane(process),
            text,
            fate=fate,
            traffic=MessageKind.WATCH,
            about=about,
        )

    def _undelivered(
        self, process: ProcessName, streams: Iterable[str], fate: Fate, *, minor: bool = False
    ) -> None:
        """Add an arrow for each watch event that the API server has and the process lacks."""
        cache = self.before.cache_for(process)
        if cache is None:
            return
        pending = [
            (stream, change)
            for stream in streams
            for change in cache.pending(stream, self.before.informers[stream][process].position)
        ]
        labels = {
            (_watch_event_type(change), " ".join(split_stream_key(stream, change.key))): None
            for stream, change in pending
        }
        for word, name in list(labels)[:MAX_STALE_OBJECTS_SHOWN]:
            arrow = self._watch(process, f"{word} {short(name)}", fate, (name,))
            self.events.append(evolve(arrow, minor=minor))

    def _request(self, process: str, request: Any) -> int | None:
        """Return the index of a request's arrow, adding it if new. None if sent in an earlier
        step.
        """
        flow = request_flow_id(process, request)
        if flow not in self._requests:
            if not isinstance(request, Request) or self._was_sent(ProcessName(process), request):
                return None
            self._requests[flow] = len(self.events)
            self.events.append(self._request_arrow(process, request))
        return self._requests[flow]

    def _request_arrow(self, process: str, request: Any) -> Arrow:
        return Arrow(
            self._lane(process),
            self._server(process),
            short(describe_request(request)),
            traffic=MessageKind.REQUEST,
            about=request_object_names(request),
            flows=(request_flow_id(process, request),),
        )

    def _was_sent(self, process: ProcessName, request: Any) -> bool:
        if process not in self.before.processes:
            return process not in self.after.processes
        return _is_request_in_progress(self.before, process, request)

    def add_observation(self, seen: Observation) -> None:
        match seen:
            case ApiEvent():
                self._write(seen)
            case Answered():
                self._response(seen)
            case Notified():
                self._notified(seen)
            case ReconcileBegan():
                self._reconcile(seen)
            case Asked():
                self._decision(seen)
            case ReconcileRan():
                if seen.note:
                    about = self._objects_named(seen.key)
                    self.events.append(
                        Note(
                            self._lane(seen.process),
                            short(f"reconciled {seen.key}: {seen.note}"),
                            about=about,
                        )
                    )
            case Bound() | NodesEvaluated():
                pass  # the request's arrow names the node
            case _:
                self.events.append(self._other(seen))

    def _objects_named(self, key: Any) -> tuple[str, ...]:
        """Return the stored objects that a work queue key can refer to."""
        suffix = f"/{key}"
        return tuple(
            object_name(kv.value)
            for name, kv in self.after.store.keys.items()
            if name.endswith(suffix)
        )

    def _other(self, seen: Observation) -> Note:
        process, node, pod = (getattr(seen, name, None) for name in ("process", "node", "pod"))
        process = getattr(self.action, "process", None) or process
        if isinstance(process, str):
            lane = self._lane(process)
        else:
            lane = node_lane(node).identity if isinstance(node, str) else ""
        return Note(
            lane, short(seen.sentence()), about=(f"Pod {pod}",) if isinstance(pod, str) else ()
        )

    def _write(self, write: ApiEvent) -> None:
        name, process = f"{write.kind} {write.key}", write.by.removesuffix(ABANDONED_WRITER_SUFFIX)
        if write.verb == "updated":
            detail = describe_changes(write.before, write.obj)
        elif write.verb == "created":
            detail = ", ".join(filter(None, (write.uid, summarize_main_fields(write.obj))))
        else:
            detail = f"{write.uid} removed"
        is_direct = self.before.etcd is None and process == write.by
        at = self._request(process, write.request) if is_direct else None
        arrow = None if at is None else self.events[at]
        if (
            at is not None
            and arrow is not None
            and not arrow.detail
            and arrow.about in ((), (name,))
        ):
            text = arrow.message if arrow.about else short(f"create {name}")
            self.events[at] = evolve(arrow, message=text, detail=detail, about=(name,))
            return
        known = process in self.after.connections
        lane = self.writer or (self._server(process) if known else OBJECTS_LANE.identity)
        text = f"{short(name)} {write.verb}, rv {write.resource_version}"
        flows = (request_flow_id(process, write.request),)
        self.events.append(Note(lane, text, detail, about=(name,), flows=flows))

    def _response(self, seen: Answered) -> None:
        response = seen.response
        status = format_http_status(response.code, response.reason)
        if response.ok and response.resource_version:
            status += f", rv {response.resource_version}"
        at = self._request(seen.process, seen.request)
        if at is not None and response.ok and isinstance(arrow := self.events[at], Arrow):
            self.events[at] = evolve(arrow, reply=status)
            return
        fate = Fate.DELIVERED if response.ok else Fate.REJECTED
        if impact_of(self.action).loses_response:
            fate = Fate.LOST
        self.events.append(
            Arrow(
                self._server(seen.process),
                self._lane(seen.process),
                status if at is not None else f"{status}: {short(describe_request(seen.request))}",
                fate=fate,
                traffic=MessageKind.RESPONSE,
                detail="" if response.ok else str(response.message),
                about=request_object_names(seen.request),
                flows=(request_flow_id(seen.process, seen.request),),
            )
        )

    def add_delayed_response(self) -> None:
        if isinstance(self.action, OfProgram) and impact_of(self.action).delays_response:
            for request in [self.events[at] for at in self._requests.values()]:
                ends = self._server(self.action.process), self._lane(self.action.process)
                self.events.append(
                    Arrow(
                        *ends,
                        "response",
                        fate=Fate.DELAYED,
                        traffic=MessageKind.RESPONSE,
                        about=request.about,
                        flows=request.flows,
                    )
                )

    def _list(self, process: ProcessName, streams: list[str]) -> None:
        """Add the list requests of informers, if the API server answered them."""
        position = min(self.after.informers[stream][process].position for stream in streams)
        if not position:
            return
        kinds = ", ".join(stream.partition("@")[0] for stream in streams)
        latest = self.after.store.revision
        detail = f"stale: etcd is at rv {latest}" if position < latest else ""
        ends = self._lane(process), self._server(process)
        about = tuple(each.name for each in stale_informer_objects(self.after, process))
        self.events.append(
            Arrow(
                *ends,
                f"list {kinds}",
                traffic=MessageKind.REQUEST,
                detail=detail,
                reply=f"200 OK, rv {position}",
                about=about,
            )
        )

    def _not_in_watch_cache(
        self, process: ProcessName, names: Container[str], *, minor: bool
    ) -> None:
        """Add an arrow for each of these objects whose change has not reached the API server."""
        server = self.before.connections[process]
        stale = [
            each for each in stale_watch_cache_objects(self.before, server) if each.name in names
        ]
        for each in stale[:MAX_STALE_OBJECTS_SHOWN] if self.before.is_behind(server) else ():
            word = "DELETED" if each.stored is None else "MODIFIED" if each.cached else "ADDED"
            arrow = self._watch(process, f"{word} {short(each.name)}", Fate.DELAYED, (each.name,))
            self.events.append(
                evolve(arrow, source=OBJECTS_LANE.identity, target=arrow.source, minor=minor)
            )

    def _notified(self, seen: Notified) -> None:
        server, lane = self._server(seen.process), self._lane(seen.process)
        if isinstance(self.action, Relist):
            self._list(seen.process, [seen.stream])
        self.events.extend(watch_arrows(server, lane, seen.events))

    def _reconcile(self, seen: ReconcileBegan) -> None:
        """Add the start of a reconcile, with what the process's cache lacks at that moment."""
        process, lane = seen.process, self._lane(seen.process)
        text = short(f"reconciles {seen.key}")
        if process not in self.before.processes:
            return
        is_idle = not any(isinstance(each, Asked) for each in self.observed)
        stale = list(stale_informer_objects(self.before, process))
        if not stale:
            self.events.append(Note(lane, text, about=self._objects_named(seen.key), minor=True))
            return
        self._not_in_watch_cache(process, {each.name for each in stale}, minor=is_idle)
        self._undelivered(
            process, watched_streams(self.before, process), Fate.DELAYED, minor=is_idle
        )
        by_difference: dict[str, list[str]] = {}
        for each in stale[:MAX_STALE_OBJECTS_SHOWN]:
            by_difference.setdefault(each.difference(), []).append(short(each.name))
        lines = [f"{', '.join(names)}: {how}" for how, names in by_difference.items()]
        if len(stale) > MAX_STALE_OBJECTS_SHOWN:
            lines.append(f"and {len(stale) - MAX_STALE_OBJECTS_SHOWN:,} more")
        about = tuple(each.name for each in stale)
        self.events.append(
            Note(lane, f"{text} from a stale cache", "\n".join(lines), True, about, minor=is_idle)
        )

    def _decision(self, seen: Asked) -> None:
        """Add a request that the process has decided on, unless this step also sends it."""
        if any(
            isinstance(each, Answered | ApiEvent) and each.request is seen.request
            for each in self.observed
        ):
            return
        if _is_request_in_progress(self.after, seen.process, seen.request):
            self._request(seen.process, seen.request)
            return
        arrow = self._request_arrow(seen.process, seen.request)
        detail = _describe_intended_update(seen)
        self.events.append(evolve(arrow, fate=Fate.FLYING, detail=detail, flows=(), minor=True))

    def add_unexplained_changes(self) -> None:
        """Add a warning for each stored object that changed without a write, as after data loss."""
        if self.after.store is self.before.store:
            return
        written = {
            f"{each.kind} {each.key}" for each in self.observed if isinstance(each, ApiEvent)
        }
        for _, old, new in self.after.store.keys.changes_from(self.before.store.keys):
            version = old or new
            if version is None or old == new or (name := object_name(version.value)) in written:
                continue
            if old is None or new is None:
                what = "appears in" if old is None else "disappears from"
            else:
                what = f"changes from rv {old.mod_revision} to rv {new.mod_revision} in"
            text = f"{short(name)} {what} etcd without a request"
            self.events.append(
                Note(self.writer or OBJECTS_LANE.identity, text, warning=True, about=(name,))
            )


def _is_request_in_progress(plane: ControlPlane, process: ProcessName, request: Any) -> bool:
    """Return whether a process's request has reached its API server, and awaits a response."""
    if process not in plane.processes:
        return False
    handled = plane.server_of(process).handling
    return any(
        each.request is request and (each.sent or (process, number) in handled)
        for number, each in plane.processes[process].running.items()
    )


def _watch_event_type(change: WatchCacheEvent) -> str:
    return "DELETED" if change.deleted else "ADDED" if change.previous is None else "MODIFIED"


def _describe_intended_update(seen: Asked) -> str:
    """Describe what an update would change, relative to the version in the process's cache."""
    obj = getattr(seen.request, "obj", None)
    if obj is None or obj.kind not in seen.view.kinds:
        return ""
    cached = seen.view.get(*request_target(seen.request))
    return "" if cached is None else describe_changes(cached, obj)
