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
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.client.controller import Controller
from wavetank.model.client.flags import LEGACY_FLAGS
from wavetank.model.client.index import InformerCache
from wavetank.model.client.observed import ReconcileRan
from wavetank.model.client.process import (
    Process,
    ProcessEnvironment,
    reconcile_queued_key,
    resume_with_response,
)
from wavetank.model.client.view import View
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.machine import Machine

DEFAULT_RECONCILE_TIME = 1_800_000_000
"""The default time of the reconcile, in seconds since 1970."""

Responder = Callable[[Request], Response]


@frozen
class ReconcileResult:
    """The result of one reconcile.

    ``asked`` has the API requests, in order. ``note`` is the controller's note on the reconcile.
    """

    asked: tuple[Request, ...]
    note: str


def reconcile_requests(
    controller: Controller,
    objects: Iterable[KubeObject],
    key: Any,
    now: int = DEFAULT_RECONCILE_TIME,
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
    now: int = DEFAULT_RECONCILE_TIME,
    answers: Responder | None = None,
    *,
    memory: Any = None,
    machine: Machine | None = None,
) -> ReconcileResult:
    """Run one reconcile as :func:`reconcile_requests` does, and return the full result.

    ``memory`` is the process's in-memory state, or None for the initial state. ``machine`` is the
    machine that it runs on.
    """
    by_key = {(obj.kind, key_of(obj)): obj for obj in objects}
    environment = ProcessEnvironment(build_informer_view(controller, by_key.values(), now), machine)

    def default_response(request: Request) -> Response:
        if isinstance(request, Get):
            found = by_key.get((request.kind, request.key))
            return Response(404, "NotFound") if found is None else Response(obj=found)
        return Response(obj=getattr(request, "obj", None))

    start = controller.start if memory is None else memory
    process = evolve(Process(controller.name, start), queue=(key,))
    stepped = reconcile_queued_key(controller, process, environment)
    requests: list[Request] = []
    while stepped.process.running:
        number, running = next(iter(stepped.process.running.items()))
        requests.append(running.request)
        environment = evolve(environment, machine=stepped.machine)
        stepped = resume_with_response(
            stepped.process, environment, number, (answers or default_response)(running.request)
        )
    ran = [each for each in stepped.observed if isinstance(each, ReconcileRan)]
    return ReconcileResult(tuple(requests), ran[-1].note)


def build_informer_view(
    controller: Controller, objects: Iterable[KubeObject], now: int = DEFAULT_RECONCILE_TIME
) -> View:
    """Return the controller's view after its informers have received these objects."""
    found: dict[str, dict[str, CachedObject]] = {kind: {} for kind in controller.kinds}
    for obj in objects:
        if obj.kind in found:
            found[obj.kind][key_of(obj)] = CachedObject(obj, 1)
    caches = tuple(InformerCache.of(FrozenMap(found[kind])) for kind in controller.kinds)
    # The recorded objects lack the conditions and annotations that the legacy flags maintain.
    return View(controller.kinds, caches, now, FrozenMap(dict.fromkeys(LEGACY_FLAGS, 0)))
