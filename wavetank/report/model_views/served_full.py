"""View of the ``served-full`` model: the ``full`` view plus a lane for external clients."""

from __future__ import annotations

from collections.abc import Iterator

from attrs import evolve

from wavetank.core.scene import Arrow, Event
from wavetank.model.assembled.full_state import FullState
from wavetank.model.interface import Action, Transition
from wavetank.report.model_views.full import SCENE as FULL
from wavetank.report.model_views.full import full_events
from wavetank.report.model_views.served import (
    CLIENT_ACTIONS,
    client_events,
    served_actor_lanes,
    served_arrow,
)


def served_full_arrow(state: FullState, action: Action) -> Arrow | None:
    """Return the arrow for a client's request or a watch delivery, else as in ``full``."""
    of_clients = isinstance(action, CLIENT_ACTIONS)
    return served_arrow(state.plane, action) if of_clients else FULL.arrow(state, action)


def served_full_actor_lanes(action: Action) -> tuple[str, ...]:
    """Return the external clients' lane ID for a client action, else as in ``full``."""
    return served_actor_lanes(action) if isinstance(action, CLIENT_ACTIONS) else FULL.actors(action)


def served_full_events(
    state: FullState, action: Action, done: Transition[FullState]
) -> Iterator[Event]:
    """Yield the events of a small step, including those of external clients."""
    return client_events(state.plane, action, done, lambda rest: full_events(state, action, rest))


SCENE = evolve(
    FULL, arrow=served_full_arrow, actors=served_full_actor_lanes, events=served_full_events
)
