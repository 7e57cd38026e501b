"""The registry of worlds: each row is a system that can be put into the tank, with all it brings.

A row names the layer, how its worlds look, its invariants, and whether it runs controllers.
Nothing else in the tank knows a world by name. Users add rows, and rules and controllers to those
that are there, through ``wavetank.own``.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cache
from importlib import import_module
from typing import TYPE_CHECKING, Any

from attrs import frozen

from wavetank.model.client.controller import Controller
from wavetank.model.world import Layer, Row
from wavetank.support.discovery import invariant_modules
from wavetank.support.errors import BadInput, nearest, shortened

if TYPE_CHECKING:
    from wavetank.views.scene import Scene


@frozen
class World:
    """One row of the registry.

    ``name``: of the layer and of the world. ``make(controllers)``: the layer; the controllers are
    the user's own, and none where it runs none; raises ``ValueError`` for what it cannot take.
    ``invariants``: modules that declare what must hold. ``scene``: how its worlds look, or the
    module whose ``SCENE`` says so. ``has_controllers``: whether a user's controllers run in it.
    ``look``: steps of a look at it, for the tour. ``is_hunted``: whether drivers can do something
    with it; what clients from outside do, none of them can make up. ``variants``: where further
    configurations to hunt in are, by name; "" for none. ``swarm``: where the function is that draws
    any configuration from a ``Random``; "" for none.
    """

    name: str
    make: Callable[[tuple[Controller, ...]], Layer[Any]]
    invariants: tuple[str, ...] = ()
    scene: str | Scene = ""
    has_controllers: bool = False
    look: int = 10_000
    is_hunted: bool = True
    variants: str = ""
    swarm: str = ""


def _named(place: str) -> Any:
    """What ``module:name`` is; imported when it is asked for, for no command needs all worlds."""
    module, _, name = place.partition(":")
    return getattr(import_module(module), name)


def _fixed(place: str) -> Callable[[tuple[Controller, ...]], Layer[Any]]:
    return lambda controllers: _named(place)


def _run_by(module: str, stock: str, make: str) -> Callable[[tuple[Controller, ...]], Layer[Any]]:
    """``stock`` is the layer without controllers of the user's own, ``make`` makes it with them."""
    return lambda controllers: (
        _named(f"{module}:{make}")(controllers) if controllers else _named(f"{module}:{stock}")
    )


def _served(place: str) -> Callable[[tuple[Controller, ...]], Layer[Any]]:
    """The layer for clients from outside that ``place`` makes; the one without controllers once."""
    alone = cache(lambda: _served_with(place, ()))
    return lambda controllers: _served_with(place, controllers) if controllers else alone()


def _served_with(place: str, controllers: tuple[Controller, ...]) -> Layer[Any]:
    """What clients from outside write is held to rules in CEL too, where somebody can read them."""
    from wavetank.model.apiserver.admission.config import Admission
    from wavetank.support.cel import cel_rules

    layer: Layer[Any] = _named(place)(controllers, admission=Admission(rules=cel_rules()))
    return layer


OF_RAFT = ("wavetank.invariants.raft",)
OF_ETCD = (*OF_RAFT, "wavetank.invariants.etcd")
OF_KUBE = ("wavetank.invariants.kube",)
OF_NETWORK = (*OF_KUBE, "wavetank.invariants.network")
OF_SERVED = (*OF_KUBE, "wavetank.invariants.served")
OF_FULL = (*OF_ETCD, *OF_KUBE, "wavetank.invariants.full")
OF_OPERATIONS = ("wavetank.invariants.operations",)

SHIPPED = (
    World(
        "raft",
        _fixed("wavetank.model.worlds.raft:RAFT"),
        OF_RAFT,
        "wavetank.views.raft",
        look=20_000,
        variants="wavetank.variants.raft:VARIANTS",
        swarm="wavetank.variants.raft:drawn",
    ),
    World(
        "etcd",
        _fixed("wavetank.model.worlds.etcd:ETCD"),
        OF_ETCD,
        "wavetank.views.etcd",
        look=15_000,
        variants="wavetank.variants.etcd:VARIANTS",
        swarm="wavetank.variants.etcd:drawn",
    ),
    World(
        "kube",
        _run_by("wavetank.model.worlds.kube", "KUBE", "kube_layer"),
        OF_KUBE,
        "wavetank.views.kube",
        has_controllers=True,
        variants="wavetank.variants.kube:VARIANTS",
        swarm="wavetank.variants.kube_swarm:drawn",
    ),
    World(
        "network",
        _run_by("wavetank.model.worlds.network", "NETWORK", "network_layer"),
        OF_NETWORK,
        "wavetank.views.network",
        has_controllers=True,
        look=2_000,
        variants="wavetank.variants.network:VARIANTS",
    ),
    World(
        "full",
        _run_by("wavetank.model.worlds.full", "FULL", "full_layer"),
        OF_FULL,
        "wavetank.views.full",
        has_controllers=True,
        look=2_000,
        variants="wavetank.variants.full:VARIANTS",
        swarm="wavetank.variants.full:drawn",
    ),
    World(
        "operations",
        _run_by("wavetank.model.worlds.operations", "OPERATIONS", "operations_layer"),
        OF_OPERATIONS,
        "wavetank.views.kube",
        has_controllers=True,
        is_hunted=False,
    ),
    World(
        "traffic",
        _run_by("wavetank.model.worlds.traffic", "TRAFFIC", "traffic_layer"),
        OF_OPERATIONS,
        "wavetank.views.network",
        has_controllers=True,
        is_hunted=False,
    ),
    World(
        "served",
        _served("wavetank.model.worlds.served:served_layer"),
        OF_SERVED,
        "wavetank.views.served",
        has_controllers=True,
        is_hunted=False,
        variants="wavetank.variants.served:VARIANTS",
    ),
    World(
        "served-full",
        _served("wavetank.model.worlds.served_full:served_full_layer"),
        OF_FULL,
        "wavetank.views.served_full",
        has_controllers=True,
        is_hunted=False,
    ),
)
"""Those that come with wavetank, the smallest first."""

SMALLEST = SHIPPED[0].name
"""What is hunted when nothing else is said."""

MANIFESTS = "kube"
"""The world that is made of manifests."""

ORDINARY_DAYS = "operations"
"""The world in which manifests are rolled out and drained without a fault."""


@frozen
class _Added:
    """Something of the user's own, and the place in their file where they added it."""

    what: Any
    place: str


_worlds: dict[str, World] = {world.name: world for world in SHIPPED}
_places: dict[str, str] = {}
_rules: dict[str, tuple[_Added, ...]] = {}
_controllers: dict[str, _Added] = {}


def worlds() -> tuple[World, ...]:
    """All worlds to hunt in, the smallest of the shipped ones first, the user's own last."""
    return tuple(world for world in _worlds.values() if world.is_hunted)


def world_names() -> tuple[str, ...]:
    """Their names, in the same order."""
    return tuple(world.name for world in worlds())


def invariants_of(name: str) -> tuple[str, ...]:
    """Return the modules that declare a model's invariants; none for an unregistered layer."""
    world = _worlds.get(name)
    places = () if world is None else world.invariants
    return tuple(module for place in places for module in invariant_modules(place))


def world_named(name: str) -> World:
    """The world of this name. Raises ``BadInput`` with the nearest names when there is none."""
    if name not in _worlds:
        raise BadInput(
            f"unknown world {shortened(name)!r}{nearest(name, _worlds)}; "
            f"there are: {', '.join(_worlds)}"
        )
    return _worlds[name]


def variants_of(name: str) -> Mapping[str, Any]:
    """Further configurations of a world, by name; what is rare in the plain one is frequent."""
    place = world_named(name).variants
    found: Mapping[str, Any] = _named(place) if place else {}
    return found


def swarm_of(name: str) -> Callable[[Any], Any] | None:
    """What draws a configuration of a world from a ``Random``, where there is such a thing."""
    place = world_named(name).swarm
    return _named(place) if place else None


def layer_named(name: str) -> Layer[Any]:
    """The layer of the world of this name, with what users have added to it.

    Raises ``BadInput``: there is no such world, or something added does not fit it.
    """
    world = world_named(name)
    added = tuple(_controllers.values()) if world.has_controllers else ()
    try:
        layer = world.make(tuple(each.what for each in added))
    except ValueError as error:
        at = ", ".join(each.place for each in added) or name
        raise BadInput(f"{at}: {error}") from None
    for each in _rules.get(name, ()):
        try:
            layer = layer.with_rules(each.what)
        except ValueError as error:
            raise BadInput(f"{each.place}: {error}") from None
    return layer


def is_extended(name: str) -> bool:
    """Whether a user has brought this world, or rules or controllers for it."""
    world = _worlds.get(name)
    runs = world is not None and world.has_controllers and bool(_controllers)
    return name in _places or bool(_rules.get(name)) or runs


def own_controllers() -> dict[str, Controller]:
    """The controllers that a user has brought, by the place where each was added."""
    return {e.place: e.what for e in _controllers.values() if e.what.configured is None}


def own_plugins() -> tuple[Any, ...]:
    """The plugins of the scheduler that a user has brought."""
    built = (each.what for each in _controllers.values() if each.what.configured is not None)
    return tuple(plugin for each in built for plugin in each.start.plugins)


def added_rules(name: str) -> dict[str, str]:
    """The kinds of action that users have brought for this world, each with its place."""
    return {each.what.name: each.place for each in _rules.get(name, ())}


def put_rule(name: str, rule: Row[Any], place: str) -> None:
    """Let ``name`` have a further kind of action; the same class of action again is no news."""
    present = _rules.get(name, ())
    if all(each.what.action is not rule.action for each in present):
        _rules[name] = (*present, _Added(rule, place))


def put_controller(controller: Controller, place: str) -> None:
    """Let a controller run wherever controllers run.

    Raises ``ValueError`` when there is one of that name from somewhere else.
    """
    known = _controllers.get(controller.name)
    if known is not None and known.place != place:
        raise ValueError(
            f"there is a controller {controller.name!r} already, from {known.place}: choose a name"
        )
    _controllers[controller.name] = _Added(controller, place)


def put_world(world: World, place: str) -> None:
    """Add a row. Raises ``ValueError`` when there is a world of that name from somewhere else."""
    if world.name in _worlds and _places.get(world.name) != place:
        known = _places.get(world.name, "wavetank")
        raise ValueError(f"there is a world {world.name!r} already, from {known}: choose a name")
    _worlds[world.name] = world
    _places[world.name] = place
