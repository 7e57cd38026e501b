"""View of the ``served-full`` model: the ``full`` view plus a lane for external clients."""

from __future__ import annotations

from attrs import evolve

from wavetank.model.world import Action
from wavetank.model.worlds.full_world import FullWorld
from wavetank.views.full import SCENE as FULL
from wavetank.views.scene import Arrow
from wavetank.views.served import CLIENT_ACTIONS, served_actors, served_arrow


def served_full_arrow(world: FullWorld, action: Action) -> Arrow | None:
    """Return the arrow for a client's request or a watch delivery, else as in ``full``."""
    of_clients = isinstance(action, CLIENT_ACTIONS)
    return served_arrow(world.plane, action) if of_clients else FULL.arrow(world, action)


def served_full_actors(action: Action) -> tuple[str, ...]:
    """Return the external clients' lane ID for a client action, else as in ``full``."""
    return served_actors(action) if isinstance(action, CLIENT_ACTIONS) else FULL.actors(action)


SCENE = evolve(FULL, arrow=served_full_arrow, actors=served_full_actors)
