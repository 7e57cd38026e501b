"""The domains that the rules of several modules share. Each has one sequence, for one field."""

from __future__ import annotations

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.domains import Domains


def process_choices(plane: ControlPlane) -> Domains:
    """Return the domains of an action that names a process."""
    return (plane.names,)


def informer_choices(plane: ControlPlane) -> Domains:
    """Return the domains of an action that names an informer."""
    return (plane.streams,)


def node_choices(plane: ControlPlane) -> Domains:
    """Return the domains of an action that names a node."""
    return (plane.nodes,)


def server_choices(plane: ControlPlane) -> Domains:
    """Return the domains of an action that names an API server."""
    return (tuple(plane.servers),)


def pod_choices(plane: ControlPlane) -> Domains:
    """Return the domains of an action that names a pod: all pod keys so far."""
    return (plane.pods,)
