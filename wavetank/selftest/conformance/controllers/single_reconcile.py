"""Runs one reconcile of a single controller on given objects, and collects its API requests.

The informers contain exactly these objects, and every request succeeds unchanged. The requests
therefore show what the controller decided from those objects alone.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from attrs import evolve, frozen

from wavetank.model.api.meta import KubeObject, key_of
from wavetank.model.apiserver.requests import Get, Request, Response
from wavetank.model.apiserver.watch_cache import Cached
from wavetank.model.client.controller import Controller
from wavetank.model.client.index import Cache
from wavetank.model.client.observed import ReconcileRan
from wavetank.model.client.process import Around, Process, hear, reconcile
from wavetank.model.client.view import View
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.machine import Machine

NOW = 1_800_000_000
"""The default time of the reconcile, in seconds since 1970."""

Responder = Callable[[Request], Response]


@frozen
class ReconcileResult:
    """The result of one reconcile.

    ``asked`` has the API requests, in order. ``note`` is the controller's note on the reconcile.
    """

    asked: tuple[Request, ...]
    note: str


def requests_of(
    controller: Controller,
    objects: Iterable[KubeObject],
    key: Any,
    now: int = NOW,
    answers: Responder | None = None,
) -> tuple[Request, ...]:
    """Return the API requests that the controller makes in one reconcile of this key, in order.

    ``now`` is its clock, in seconds. ``answers`` supplies the responses; by default every request
    succeeds.
    """
    return run_reconcile(controller, objects, key, now, answers).asked


def run_reconcile(
    controller: Controller,
    objects: Iterable[KubeObject],
    key: Any,
    now: int = NOW,
    answers: Responder | None = None,
    *,
    memory: Any = None,
    machine: Machine | None = None,
) -> ReconcileResult:
    """Run one reconcile as :func:`requests_of` does, and return the full result.

    ``memory`` is the process's in-memory state, or None for the initial state. ``machine`` is the
    machine that it runs on.
    """
    by_key = {(obj.kind, key_of(obj)): obj for obj in objects}
    around = Around(view_of(controller, by_key.values(), now), machine)

    def granted(request: Request) -> Response:
        if isinstance(request, Get):
            found = by_key.get((request.kind, request.key))
            return Response(404, "NotFound") if found is None else Response(obj=found)
        return Response(obj=getattr(request, "obj", None))

    start = controller.start if memory is None else memory
    process = evolve(Process(controller.name, start), queue=(key,))
    stepped = reconcile(controller, process, around)
    requests: list[Request] = []
    while stepped.process.running:
        number, running = next(iter(stepped.process.running.items()))
        requests.append(running.request)
        around = evolve(around, machine=stepped.machine)
        stepped = hear(stepped.process, around, number, (answers or granted)(running.request))
    ran = [each for each in stepped.observed if isinstance(each, ReconcileRan)]
    return ReconcileResult(tuple(requests), ran[-1].note)


def view_of(controller: Controller, objects: Iterable[KubeObject], now: int = NOW) -> View:
    """Return the controller's view after its informers have received these objects."""
    found: dict[str, dict[str, Cached]] = {kind: {} for kind in controller.kinds}
    for obj in objects:
        if obj.kind in found:
            found[obj.kind][key_of(obj)] = Cached(obj, 1)
    caches = tuple(Cache.of(FrozenMap(found[kind])) for kind in controller.kinds)
    return View(controller.kinds, caches, now)
