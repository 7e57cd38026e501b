"""Objects of a complete cluster that are written only when needed, and its run-time notices.

``http_api/on_demand.py`` stores the Events and the default roles. This adds what containers write,
and the expiry of Events.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from attrs import evolve

from wavetank.http_api.event_recorder import EventRecorder
from wavetank.http_api.on_demand import SYSTEM_CLIENT_NAME, OnDemandObjects, reads_events, write_as
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.rendering import HttpResponse
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.events import EVENT_OBSERVATION_TYPES, events_for_observation
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Observation
from wavetank.programs.serve.container_outputs import ContainerCreatedObjects
from wavetank.programs.serve.unenforced import (
    describe_uncalled_webhooks,
    describe_unenforced_features,
)

MAX_EVENTS = 1000
"""Maximum number of distinct Events that are remembered. The oldest are dropped."""

EVENT_TTL_S = 3600
"""The default of the API server's ``--event-ttl``."""

_DROPPED_FIELD_WARNING = re.compile(r'field \\"(\S+)\\" (needs the feature gate \w+, which is off)')


class OnDemandWriter:
    """The on-demand writers of one session. ``send`` performs a request and returns its code.

    ``notices`` holds what has been reported as stored but not enforced, or as assumed.
    """

    def __init__(self, plane: ControlPlane, send: Callable[[Call], int]) -> None:
        self._send = send
        self._rules = plane.admission.rules if plane.admission else None
        self._events = EventRecorder(MAX_EVENTS, has_uids=plane.config.realistic)
        self._objects = OnDemandObjects(self._events)
        self._outputs = ContainerCreatedObjects()
        self._event_times: dict[str, int] = {}
        self._are_events_watched = self._pods_changed = False
        self._has_controllers = any(name.endswith("-controller") for name in plane.names)
        self.notices: list[str] = []
        for obj in plane.config.objects:
            self._add_notices(self._unenforced(obj, None))

    def observe(self, observations: Iterable[Observation], plane: ControlPlane) -> None:
        """Take note of a step's observations."""
        for observation in observations:
            if type(observation) not in EVENT_OBSERVATION_TYPES:
                continue
            for report in events_for_observation(observation, plane):
                self._events.record(report, plane.clock)
            if not isinstance(observation, ApiEvent):
                continue
            if observation.kind == Pod.kind:
                self._pods_changed = True
                old_phase = observation.before and observation.before.status.phase
                if old_phase == "Pending" and observation.obj.status.phase in (
                    "Running",
                    "Succeeded",
                ):
                    self._outputs.add(observation.obj, plane)
            elif observation.kind == "Event":
                self._event_times.pop(observation.key, None)
                if observation.verb != "deleted":
                    self._event_times[observation.key] = plane.clock
            elif (observation.kind, observation.verb) == ("Namespace", "deleted"):
                self._events.forget_namespace(observation.key)

    def prepare(self, call: Call) -> None:
        """Store the objects that a client's request may see or conflict with."""
        if reads_events(call):
            self._are_events_watched |= "watch=" in call.path
            self._objects.store_events(self._send)
        else:
            self._objects.store_defaults(call, self._send)

    def with_notices(
        self, response: HttpResponse, observations: Iterable[Observation]
    ) -> HttpResponse:
        """Return the response to a write with a warning for each notice that is new."""
        warning = response.headers.get("Warning", "")
        dropped = _DROPPED_FIELD_WARNING.findall(warning) if warning else ()
        self._add_notices(f"{field} was dropped: it {why}" for field, why in dropped)
        new = self._add_notices(
            message
            for observation in observations
            if isinstance(observation, ApiEvent) and observation.verb != "deleted"
            for message in self._unenforced(observation.obj, observation.before)
        )
        if not new:
            return response
        added = (f"299 - {json.dumps(f'wavetank: {each}')}" for each in new)
        warning = ", ".join(filter(None, (warning, *added)))
        return evolve(response, headers=response.headers.set("Warning", warning))

    def follow_up(self, plane: ControlPlane) -> None:
        """After the controllers have run, write what pods and open watches are waiting for."""
        if self._outputs and self._pods_changed:
            self._pods_changed = False
            for path, body, message in self._outputs.needed(plane):
                if write_as(self._send, "wavetank", "POST", path, body) == 201:
                    self._add_notices((message,))
        if self._are_events_watched:
            self._objects.store_events(self._send)
        self._expire_events(plane.clock)

    def _expire_events(self, now: int) -> None:
        """Delete expired Events. The latest stay, as a simulated hour can pass in a second."""
        times = self._event_times
        while len(times) > MAX_EVENTS and times[key := next(iter(times))] <= now - EVENT_TTL_S:
            del times[key]
            namespace, _, name = key.partition("/")
            self._send(
                Call(SYSTEM_CLIENT_NAME, "DELETE", f"/api/v1/namespaces/{namespace}/events/{name}")
            )

    def _unenforced(self, obj: Any, before: Any) -> Iterator[str]:
        yield from describe_unenforced_features(obj, before, self._rules)
        if self._has_controllers:
            yield from describe_uncalled_webhooks(obj)

    def _add_notices(self, messages: Iterable[str]) -> list[str]:
        new = [each for each in dict.fromkeys(messages) if each not in self.notices]
        self.notices += new
        return new
