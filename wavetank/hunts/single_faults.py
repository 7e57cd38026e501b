"""Systematic single-fault runs, which start a hunt for bugs in a user's controller.

Users create, change and delete the controller's resources, and each of its requests is disrupted
once. Most controller bugs need no more than that (Sieve, OSDI 2022), and such runs are short. Bugs
that need two faults or a long delay are left to the random runs that follow.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import count
from typing import Any

from wavetank.hunts.user_controller_configs import UNRELATED_OBJECT_NAME
from wavetank.invariants.checker import Checker
from wavetank.invariants.own.tracking import registered_controllers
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
"""Returns the actions that replace the next request of a process."""


def _recreate_before_delete(plane: ControlPlane, name: ProcessName) -> tuple[Action, ...]:
    """Have a user delete and recreate the object that the controller is about to delete."""
    for running in plane.processes[name].running.values():
        request = running.request
        if isinstance(request, Delete) and (obj := f"{request.kind} {request.key}") in configured(
            plane.config
        ):
            return DeleteObject(obj), Apply(obj)
    return ()


def _delete_owner_before_create(plane: ControlPlane, name: ProcessName) -> tuple[Action, ...]:
    """Have a user delete the resource for which the controller is about to create an object.

    The controller receives the deletion event first.
    """
    kind = registered_controllers()[name].reconciles
    for running in plane.processes[name].running.values():
        obj = f"{kind} {running.key}"
        if isinstance(running.request, Create) and obj in configured(plane.config):
            deliveries = (ServerReceives(plane.connections[name]), Receive(f"{name}/{kind}"))
            return DeleteObject(obj), Send(name), *deliveries * MAX_TURNS
    return ()


FAULTS: tuple[Fault, ...] = (
    lambda plane, name: (RefuseWrite(name),),
    lambda plane, name: (LoseAnswer(name),),
    lambda plane, name: (Crash(name),),
    _recreate_before_delete,
    _delete_owner_before_create,
)

Scenario = tuple[Action | None, ...]
"""A scenario: a sequence of actions, with None wherever the controller gets time to work."""

MAX_FAULTED_REQUESTS = 12
"""Maximum number of a controller's requests that are disrupted, one at a time, per scenario."""

MAX_TURNS = 8
"""Maximum number of times that a controller processes its work after each user operation."""


def generate_single_fault_runs(
    layer: Layer[Any], config: KubeConfig, checker: Checker[Any], *, strike: bool = True
) -> Iterator[Run[Any]]:
    """Yield a run for each controller, scenario and disrupted request, ending in the calm phase.

    Each scenario first runs without a fault. If ``strike`` is False, only those runs are made.
    """
    for controller in registered_controllers().values():
        first = _run_scenario(Run(layer, config, checker), controller, (None,), 0, None)[0]
        yield first
        scenarios = tuple(_user_scenarios(controller, config))
        for scenario in (
            *scenarios,
            *_child_deletion_scenarios(controller, first.world),
            *_revert_scenarios(scenarios),
        ):
            yield _run_scenario(Run(layer, config, checker), controller, scenario, 0, None)[0]
        initial_requests = sum(isinstance(action, Send) for action in first.actions)
        for scenario in ((None,), *scenarios) if strike else ():
            skipped = initial_requests if scenario[0] is None and len(scenario) > 1 else 0
            for number in range(skipped + 1, skipped + MAX_FAULTED_REQUESTS + 1):
                runs = [
                    _run_scenario(Run(layer, config, checker), controller, scenario, number, fault)
                    for fault in FAULTS
                ]
                yield from (run for run, fired in runs if fired)
                if not any(fired for _, fired in runs):
                    break


def _user_scenarios(controller: Controller, config: KubeConfig) -> Iterator[Scenario]:
    """Yield scenarios that change the controller's own resources, then other watched objects."""
    objects = configured(config)
    watched = [name for name, obj in objects.items() if obj.kind in controller.kinds]
    existing = {f"{obj.kind} {key_of(obj)}" for obj in config.objects}
    initial = [name for name in watched if name in existing]
    primary = [name for name in watched if objects[name].kind == controller.reconciles]
    for second in (name for name in primary if name not in existing and "#" not in name):
        yield None, Apply(second), None
        yield from (
            (None, Apply(second), None, DeleteObject(n), None) for n in (primary[0], second)
        )
    for name in initial:
        if objects[name].kind == controller.reconciles:
            yield from ((None, Apply(v), None) for v in watched if v.startswith(f"{name}#"))
            yield None, Crash(controller.name), DeleteObject(name)
            yield None, DeleteObject(name), None, Apply(name), None
            yield None, DeleteObject(name), Apply(name), None
    for name in initial:
        if objects[name].kind != controller.reconciles and not name.endswith(UNRELATED_OBJECT_NAME):
            yield DeleteObject(name), None, Apply(name), None


def _revert_scenarios(scenarios: tuple[Scenario, ...]) -> Iterator[Scenario]:
    """Yield scenarios in which a user reverts an edit, so that what it added must be removed."""
    for scenario in scenarios:
        if isinstance(edit := scenario[1], Apply) and "#" in edit.obj:
            yield *scenario, Apply(edit.obj.partition("#")[0]), None


def _child_deletion_scenarios(controller: Controller, plane: ControlPlane) -> Iterator[Scenario]:
    """Yield scenarios in which a user deletes an object that the controller created, one per
    kind.
    """
    for kind in controller.kinds:
        children = [
            obj for obj in plane.stored_objects(kind) if key_of_owner(controller.reconciles, obj)
        ]
        yield from ((None, DeleteObject(f"{kind} {key_of(obj)}"), None) for obj in children[:1])


def _run_scenario(
    run: Run[Any],
    controller: Controller,
    scenario: Scenario,
    number: int,
    fault: Fault | None,
) -> tuple[Run[Any], bool]:
    """Run a scenario with ``fault`` at request ``number``; return the run and whether it fired."""
    requests = count(1)
    fired = False
    for operation in scenario:
        if run.findings:
            break
        if operation is not None:
            run.try_step(operation)
            for server in run.world.servers:
                while not run.findings and run.try_step(ServerReceives(server)):
                    pass
            continue
        for action in _actions_until_converged(run, controller):
            is_target = isinstance(action, Send) and next(requests) == number
            if is_target and fault is not None:
                fired = sum(map(run.try_step, fault(run.world, controller.name))) > 0
                if not fired:
                    return run, False
                run.try_step(Reconcile(controller.name))  # before its cache sees any change
            else:
                run.try_step(action)
            if run.findings:
                break
    if not run.findings and (fired or fault is None):
        run.settle()
    return run, fired


def _actions_until_converged(run: Run[Any], controller: Controller) -> Iterator[Action]:
    """Alternate between the controller and the other components until those change nothing more."""
    for _ in range(MAX_TURNS):
        yield from _controller_actions(run, controller)
        revision = run.world.store.revision
        yield from happenings(run.world)
        yield from (CatchUp(name) for name in run.world.names if name != controller.name)
        if run.world.store.revision == revision:
            return


def _controller_actions(run: Run[Any], controller: Controller) -> Iterator[Action]:
    """Yield the controller's next actions, one at a time, until it is idle."""
    name, why_not = controller.name, run.layer.why_not
    server = ServerReceives(run.world.connections[name])
    for _ in range(MAX_TURNS):
        while why_not(run.world, send := Send(name)) is None:
            yield send
        if why_not(run.world, answer := ReceiveAnswer(name)) is None:
            yield answer
        while why_not(run.world, server) is None:
            yield server
        for stream in controller.watches:
            while why_not(run.world, receive := Receive(f"{name}/{stream}")) is None:
                yield receive
        if why_not(run.world, Reconcile(name)) is not None:
            break
        yield Reconcile(name)
