"""View of the ``served-full`` model: the ``full`` view plus a lane for external clients."""

from __future__ import annotations

from collections.abc import Iterator

from attrs import evolve

from wavetank.core.scene import Arrow, Event
from wavetank.model.assembled.full_state import FullWorld
from wavetank.model.interface import Action, Transition
from wavetank.report.model_views.full import SCENE as FULL
from wavetank.report.model_views.full import full_events
from wavetank.report.model_views.served import (
    CLIENT_ACTIONS,
    client_events,
    served_actors,
    served_arrow,
)


def served_full_arrow(world: FullWorld, action: Action) -> Arrow | None:
    """Return the arrow for a client's request or a watch delivery, else as in ``full``."""
    of_clients = isinstance(action, CLIENT_ACTIONS)
    return served_arrow(world.plane, action) if of_clients else FULL.arrow(world, action)


def served_full_actors(action: Action) -> tuple[str, ...]:
    """Return the external clients' lane ID for a client action, else as in ``full``."""
    return served_actors(action) if isinstance(action, CLIENT_ACTIONS) else FULL.actors(action)


def served_full_events(
    world: FullWorld, action: Action, done: Transition[FullWorld]
) -> Iterator[Event]:
    """Yield the events of a small step, including those of external clients."""
    return client_events(world.plane, action, done, lambda rest: full_events(world, action, rest))


SCENE = evolve(FULL, arrow=served_full_arrow, actors=served_full_actors, events=served_full_events)
