"""View of the ``served`` model: the ``kube`` view plus a lane for external clients."""

from __future__ import annotations

from attrs import evolve

from wavetank.model.cluster.clients import Bookmark, Call, Deliver, HangUp, watches_of
from wavetank.model.cluster.cluster import CLIENTS, ControlPlane
from wavetank.model.world import Action
from wavetank.views.kube import SCENE as KUBE
from wavetank.views.kube import process_lane, server_lane
from wavetank.views.scene import Arrow

EXTERNAL_CLIENTS_ID = process_lane(CLIENTS).identity


CLIENT_ACTIONS = (Bookmark, Call, Deliver, HangUp)
"""The action types that involve external clients."""


def served_arrow(plane: ControlPlane, action: Action) -> Arrow | None:
    """Return the arrow for a client's request or a watch delivery, else as in ``kube``."""
    connected_to = plane.connections[CLIENTS]
    if isinstance(action, Call):
        server = server_lane(action.server or connected_to).identity
        request = f"{action.method} {action.path}"
        return Arrow(EXTERNAL_CLIENTS_ID, server, request, action.method)
    if isinstance(action, Deliver):
        opened = watches_of(plane).get(action.watch)
        server = server_lane((opened and opened.server) or connected_to).identity
        return Arrow(server, EXTERNAL_CLIENTS_ID, f"events for {action.watch}", "events")
    return KUBE.arrow(plane, action)


def served_actors(action: Action) -> tuple[str, ...]:
    """Return the external clients' lane ID for a client action, else as in ``kube``."""
    return (EXTERNAL_CLIENTS_ID,) if isinstance(action, CLIENT_ACTIONS) else KUBE.actors(action)


SCENE = evolve(KUBE, arrow=served_arrow, actors=served_actors)
