"""Runs one controller by hand: its cache, its requests and their responses."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.requests import Request, Response
from wavetank.model.apiserver.watch_cache import ALL_KINDS_STREAM
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.index import CachedObject, InformerCache
from wavetank.model.client.lifecycle import run_event_handlers
from wavetank.model.client.process import (
    Process,
    ProcessEnvironment,
    reconcile_queued_key,
    resume_with_response,
)
from wavetank.model.client.view import View
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Observation

Answers = Callable[[Request], Response]


def success_response(request: Request) -> Response:
    """Everything is done as it was asked for."""
    return Response(obj=getattr(request, "obj", None))


class ControllerDriver:
    """A controller's process, and what it has asked for so far."""

    def __init__(self, controller: Controller) -> None:
        self.controller = controller
        self.process = Process(controller.name, controller.start)
        optional = (each for each in controller.may_watch if each != ALL_KINDS_STREAM)
        self.kinds = (*controller.kinds, *optional)
        self.objects: dict[str, dict[str, Any]] = {kind: {} for kind in self.kinds}
        self.now = 0
        self.feature_gates: FrozenMap[str, bool] = FrozenMap()
        self.asked: list[Request] = []
        self.observed: list[Observation] = []

    @property
    def around(self) -> ProcessEnvironment:
        """What it sees now."""
        caches = tuple(
            InformerCache.of(
                FrozenMap({key: CachedObject(obj, 1) for key, obj in self.objects[kind].items()})
            )
            for kind in self.kinds
        )
        return ProcessEnvironment(
            View(self.kinds, caches, self.now, feature_gates=self.feature_gates)
        )

    def sees(self, *objects: Any) -> None:
        """Its informers receive these objects, as they are now."""
        for obj in objects:
            key, old = key_of(obj), self.objects[obj.kind].get(key_of(obj))
            self.objects[obj.kind][key] = obj
            word = "ADDED" if old is None else "MODIFIED"
            self._notice(WatchEvent(word, obj.kind, key, obj, old))

    def misses(self, *objects: Any) -> None:
        """Its informers learn that these objects are gone."""
        for obj in objects:
            old = self.objects[obj.kind].pop(key_of(obj))
            self._notice(WatchEvent("DELETED", obj.kind, key_of(obj), obj, old))

    def _notice(self, event: WatchEvent) -> None:
        view = self.around.view
        self.process = run_event_handlers(self.controller, self.process, view, (event,))

    def works(self, answers: Answers = success_response) -> list[Request]:
        """It works through its queue as it stands; gives what it has asked for meanwhile."""
        before = len(self.asked)
        for _ in range(len(self.process.queue)):
            self.begins()
            while self.process.running:
                self.hears(answers)
        return self.asked[before:]

    def begins(self) -> None:
        """It takes the first key of its queue."""
        stepped = reconcile_queued_key(self.controller, self.process, self.around)
        self.process = stepped.process
        self.observed.extend(stepped.observed)

    def hears(self, answers: Answers = success_response) -> Request:
        """The first of its programs that waits is answered; gives what it had asked."""
        number, running = next(iter(self.process.running.items()))
        request = running.request
        self.asked.append(request)
        stepped = resume_with_response(self.process, self.around, number, answers(request))
        self.process = stepped.process
        self.observed.extend(stepped.observed)
        return request


@pytest.fixture
def driven() -> type[ControllerDriver]:
    """``driven(CONTROLLER)``: a controller to be run by hand."""
    return ControllerDriver
