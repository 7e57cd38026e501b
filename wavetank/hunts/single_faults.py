"""One thing goes wrong in each run: how the hunt for the bugs of a user's controller begins.

Users create, change and delete what the controller is for, and each of its requests goes otherwise
once. Most bugs of controllers need no more (Sieve, OSDI 2022), and such a run is short. What takes
two faults, or a long lag, is left to the random runs that follow.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import count
from typing import Any

from wavetank.hunts.own_variants import STRANGER
from wavetank.invariants.checker import Checker
from wavetank.invariants.own.brought import brought
from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.requests import Create, Delete
from wavetank.model.client.controller import Controller, key_of_owner
from wavetank.model.cluster.calm import happenings
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.failures import Crash, LoseAnswer, RefuseWrite
from wavetank.model.cluster.servers import ServerReceives
from wavetank.model.cluster.users import Apply, DeleteObject, configured
from wavetank.model.cluster.work import CatchUp, Receive, ReceiveAnswer, Reconcile, Send
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action, Layer
from wavetank.runs.run import Run

Fault = Callable[[ControlPlane, ProcessName], tuple[Action, ...]]
"""What happens in place of the next request of a process."""


def _replaced(plane: ControlPlane, name: ProcessName) -> tuple[Action, ...]:
    """What it is about to delete is deleted and made anew by a user first."""
    for running in plane.processes[name].running.values():
        asked = running.request
        if isinstance(asked, Delete) and (obj := f"{asked.kind} {asked.key}") in configured(
            plane.config
        ):
            return DeleteObject(obj), Apply(obj)
    return ()


def _too_late(plane: ControlPlane, name: ProcessName) -> tuple[Action, ...]:
    """A user deletes what it is making something for, and of that it hears first."""
    kind = brought()[name].reconciles
    for running in plane.processes[name].running.values():
        obj = f"{kind} {running.key}"
        if isinstance(running.request, Create) and obj in configured(plane.config):
            news = (ServerReceives(plane.connections[name]), Receive(f"{name}/{kind}"))
            return DeleteObject(obj), Send(name), *news * TURNS_MOST
    return ()


FAULTS: tuple[Fault, ...] = (
    lambda plane, name: (RefuseWrite(name),),
    lambda plane, name: (LoseAnswer(name),),
    lambda plane, name: (Crash(name),),
    _replaced,
    _too_late,
)

Life = tuple[Action | None, ...]
"""What happens, step by step, None where the controller has time to work."""

REQUESTS_MOST = 12
"""So many requests of a controller go wrong by turns in the life of one object."""

TURNS_MOST = 8
"""So often a controller works through what there is to do after each step of the users."""


def single_faults(
    layer: Layer[Any], config: KubeConfig, checker: Checker[Any], *, strike: bool = True
) -> Iterator[Run[Any]]:
    """For each controller, each life and each request: a run in which that goes wrong; settled.

    Each life is lived without a fault first; unless faults ``strike``, only so.
    """
    for controller in brought().values():
        first = _lived(Run(layer, config, checker), controller, (None,), 0, None)[0]
        yield first
        lives = tuple(_lives(controller, config))
        for life in (*lives, *_losses(controller, first.world), *_undone(lives)):
            yield _lived(Run(layer, config, checker), controller, life, 0, None)[0]
        at_first = sum(isinstance(action, Send) for action in first.actions)
        for life in ((None,), *lives) if strike else ():
            begins = at_first if life[0] is None and len(life) > 1 else 0
            for number in range(begins + 1, begins + REQUESTS_MOST + 1):
                runs = [
                    _lived(Run(layer, config, checker), controller, life, number, fault)
                    for fault in FAULTS
                ]
                yield from (run for run, struck in runs if struck)
                if not any(struck for _, struck in runs):
                    break


def _lives(controller: Controller, config: KubeConfig) -> Iterator[Life]:
    """What users do with what the controller is for, then with what else it looks at."""
    objects = configured(config)
    looked_at = [name for name, obj in objects.items() if obj.kind in controller.kinds]
    there = {f"{obj.kind} {key_of(obj)}" for obj in config.objects}
    first = [name for name in looked_at if name in there]
    its = [name for name in looked_at if objects[name].kind == controller.reconciles]
    for second in (name for name in its if name not in there and "#" not in name):
        yield None, Apply(second), None
        yield from ((None, Apply(second), None, DeleteObject(n), None) for n in (its[0], second))
    for name in first:
        if objects[name].kind == controller.reconciles:
            yield from ((None, Apply(v), None) for v in looked_at if v.startswith(f"{name}#"))
            yield None, Crash(controller.name), DeleteObject(name)
            yield None, DeleteObject(name), None, Apply(name), None
            yield None, DeleteObject(name), Apply(name), None
    for name in first:
        if objects[name].kind != controller.reconciles and not name.endswith(STRANGER):
            yield DeleteObject(name), None, Apply(name), None


def _undone(lives: tuple[Life, ...]) -> Iterator[Life]:
    """A user takes an edit back: what it has added goes again."""
    for life in lives:
        if isinstance(edit := life[1], Apply) and "#" in edit.obj:
            yield *life, Apply(edit.obj.partition("#")[0]), None


def _losses(controller: Controller, plane: ControlPlane) -> Iterator[Life]:
    """A user deletes something that the controller has made: one of each kind."""
    for kind in controller.kinds:
        its = [obj for obj in plane.objects(kind) if key_of_owner(controller.reconciles, obj)]
        yield from ((None, DeleteObject(f"{kind} {key_of(obj)}"), None) for obj in its[:1])


def _lived(
    run: Run[Any],
    controller: Controller,
    life: Life,
    number: int,
    fault: Fault | None,
) -> tuple[Run[Any], bool]:
    """The run of one life, and whether its fault has struck: at the request of this number."""
    requests = count(1)
    struck = False
    for errand in life:
        if run.findings:
            break
        if errand is not None:
            run.try_step(errand)
            for server in run.world.servers:
                while not run.findings and run.try_step(ServerReceives(server)):
                    pass
            continue
        for action in _work(run, controller):
            goes_wrong = isinstance(action, Send) and next(requests) == number
            if goes_wrong and fault is not None:
                struck = sum(map(run.try_step, fault(run.world, controller.name))) > 0
                if not struck:
                    return run, False
                run.try_step(Reconcile(controller.name))  # before its cache shows anything
            else:
                run.try_step(action)
            if run.findings:
                break
    if not run.findings and (struck or fault is None):
        run.settle()
    return run, struck


def _work(run: Run[Any], controller: Controller) -> Iterator[Action]:
    """The controller and all others by turns, until these change nothing more."""
    for _ in range(TURNS_MOST):
        yield from _its_work(run, controller)
        revision = run.world.store.revision
        yield from happenings(run.world)
        yield from (CatchUp(name) for name in run.world.names if name != controller.name)
        if run.world.store.revision == revision:
            return


def _its_work(run: Run[Any], controller: Controller) -> Iterator[Action]:
    """What the controller does next, step by step, until it has nothing to do."""
    name, can = controller.name, run.layer.why_not
    server = ServerReceives(run.world.connections[name])
    for _ in range(TURNS_MOST):
        while can(run.world, send := Send(name)) is None:
            yield send
        if can(run.world, answer := ReceiveAnswer(name)) is None:
            yield answer
        while can(run.world, server) is None:
            yield server
        for stream in controller.watches:
            while can(run.world, receive := Receive(f"{name}/{stream}")) is None:
                yield receive
        if can(run.world, Reconcile(name)) is not None:
            break
        yield Reconcile(name)
