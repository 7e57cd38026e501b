"""Registry of the models that the simulator can run.

Each entry gives a model's ``Layer``, its view, its invariants, and whether it runs controllers. No
other part of the simulator refers to a model by name. Users add models, and add rules and
controllers to existing ones, through ``wavetank.own``.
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
    """A registry entry for one model.

    - ``name``: the model's name, which is also that of its ``Layer``.
    - ``make(controllers)``: builds the ``Layer`` with the user's controllers (none if the model
      runs no controllers). Raises ``ValueError`` for one that it cannot accept.
    - ``invariants``: modules that declare its invariants.
    - ``scene``: how states are displayed, or a module that defines ``SCENE``.
    - ``has_controllers``: whether custom controllers run in it.
    - ``look``: the number of steps of its short hunt in ``wavetank hunt --tour``.
    - ``is_hunted``: whether drivers can run it. They cannot generate the requests of external
      clients.
    - ``variants``: ``module:name`` of its additional named configurations, or "".
    - ``swarm``: ``module:name`` of a function that draws a configuration from a ``Random``, or "".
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


def _named(reference: str) -> Any:
    """Import ``module:name``. Imports are deferred because no command needs every model."""
    module, _, name = reference.partition(":")
    return getattr(import_module(module), name)


def _fixed(reference: str) -> Callable[[tuple[Controller, ...]], Layer[Any]]:
    return lambda controllers: _named(reference)


def _run_by(module: str, stock: str, make: str) -> Callable[[tuple[Controller, ...]], Layer[Any]]:
    """Return a factory that uses the layer ``stock``, or calls ``make`` for custom controllers."""
    return lambda controllers: (
        _named(f"{module}:{make}")(controllers) if controllers else _named(f"{module}:{stock}")
    )


def _served(reference: str) -> Callable[[tuple[Controller, ...]], Layer[Any]]:
    """Return a factory for a served model. The layer without custom controllers is cached."""
    default_layer = cache(lambda: _served_with(reference, ()))
    return lambda controllers: (
        _served_with(reference, controllers) if controllers else default_layer()
    )


def _served_with(reference: str, controllers: tuple[Controller, ...]) -> Layer[Any]:
    """Build a served model that validates writes against CEL rules, if CEL is installed."""
    from wavetank.model.apiserver.admission.config import Admission
    from wavetank.support.cel import cel_rules

    layer: Layer[Any] = _named(reference)(controllers, admission=Admission(rules=cel_rules()))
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
"""The built-in models, smallest first."""

SMALLEST = SHIPPED[0].name
"""The default model for hunts."""

MANIFESTS = "kube"
"""The model that is built from manifests."""

ORDINARY_DAYS = "operations"
"""The model that simulates rollouts and drains of manifests without faults."""


@frozen
class _Added:
    """A user extension, and the ``file:line`` at which it was registered."""

    what: Any
    place: str


_worlds: dict[str, World] = {world.name: world for world in SHIPPED}
_places: dict[str, str] = {}
_rules: dict[str, tuple[_Added, ...]] = {}
_controllers: dict[str, _Added] = {}


def worlds() -> tuple[World, ...]:
    """Return the models that can be hunted: built-in ones first, smallest first, then custom
    ones.
    """
    return tuple(world for world in _worlds.values() if world.is_hunted)


def world_names() -> tuple[str, ...]:
    """Return the names of the models that can be hunted, in the order of :func:`worlds`."""
    return tuple(world.name for world in worlds())


def invariants_of(name: str) -> tuple[str, ...]:
    """Return the modules that declare a model's invariants; none for an unregistered layer."""
    world = _worlds.get(name)
    places = () if world is None else world.invariants
    return tuple(module for place in places for module in invariant_modules(place))


def world_named(name: str) -> World:
    """Return the entry for a model. Raises ``BadInput`` with suggestions for an unknown name."""
    if name not in _worlds:
        raise BadInput(
            f"unknown world {shortened(name)!r}{nearest(name, _worlds)}; "
            f"there are: {', '.join(_worlds)}"
        )
    return _worlds[name]


def variants_of(name: str) -> Mapping[str, Any]:
    """Return a model's named variants: configurations that make rare behaviour frequent."""
    place = world_named(name).variants
    found: Mapping[str, Any] = _named(place) if place else {}
    return found


def swarm_of(name: str) -> Callable[[Any], Any] | None:
    """Return the function that draws a random configuration for a model, or None."""
    place = world_named(name).swarm
    return _named(place) if place else None


def layer_named(name: str) -> Layer[Any]:
    """Return a model's ``Layer``, including the rules and controllers that users have added.

    Raises ``BadInput`` if the model is unknown or an extension is incompatible with it.
    """
    world = world_named(name)
    added = tuple(_controllers.values()) if world.has_controllers else ()
    try:
        layer = world.make(tuple(each.what for each in added))
    except ValueError as error:
        locations = ", ".join(each.place for each in added) or name
        raise BadInput(f"{locations}: {error}") from None
    for each in _rules.get(name, ()):
        try:
            layer = layer.with_rules(each.what)
        except ValueError as error:
            raise BadInput(f"{each.place}: {error}") from None
    return layer


def is_extended(name: str) -> bool:
    """Return whether the model is user-defined, or has custom rules or controllers."""
    world = _worlds.get(name)
    has_own_controllers = world is not None and world.has_controllers and bool(_controllers)
    return name in _places or bool(_rules.get(name)) or has_own_controllers


def own_controllers() -> dict[str, Controller]:
    """Return the custom controllers, keyed by the source location that registered each."""
    return {e.place: e.what for e in _controllers.values() if e.what.configured is None}


def own_plugins() -> tuple[Any, ...]:
    """Return the custom scheduler plugins."""
    built = (each.what for each in _controllers.values() if each.what.configured is not None)
    return tuple(plugin for each in built for plugin in each.start.plugins)


def added_rules(name: str) -> dict[str, str]:
    """Return the names of a model's custom rules, each with its source location."""
    return {each.what.name: each.place for each in _rules.get(name, ())}


def put_rule(name: str, rule: Row[Any], place: str) -> None:
    """Register a rule for the model ``name``, unless its action class is already registered."""
    present = _rules.get(name, ())
    if all(each.what.action is not rule.action for each in present):
        _rules[name] = (*present, _Added(rule, place))


def put_controller(controller: Controller, place: str) -> None:
    """Register a controller for every model that runs controllers.

    Raises ``ValueError`` if its name was registered from a different location.
    """
    known = _controllers.get(controller.name)
    if known is not None and known.place != place:
        raise ValueError(
            f"there is a controller {controller.name!r} already, from {known.place}: choose a name"
        )
    _controllers[controller.name] = _Added(controller, place)


def put_world(world: World, place: str) -> None:
    """Register a model. Raises ``ValueError`` if its name was registered from another location."""
    if world.name in _worlds and _places.get(world.name) != place:
        known = _places.get(world.name, "wavetank")
        raise ValueError(f"there is a world {world.name!r} already, from {known}: choose a name")
    _worlds[world.name] = world
    _places[world.name] = place
