"""Gives the writes that a user's invariant observes the objects that a watch would deliver."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.shown_equality import equated_with
from wavetank.invariants.shown_queries import address_of
from wavetank.model.apiserver.shown_objects import as_shown
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.evolve import evolve


def with_shown_events(function: Callable[..., Any], position: int) -> Callable[..., Any]:
    """Wrap a function whose argument at ``position`` is an observation, or a tuple of them."""

    def call(*arguments: Any) -> Any:
        planes = [each for each in map(control_plane_of, arguments) if type(each) is ControlPlane]
        shown = _shown(arguments[position], planes)
        return function(*arguments[:position], shown, *arguments[position + 1 :])

    return call


def _shown(observed: Any, planes: list[ControlPlane]) -> Any:
    """A monitor gets no state, and so no addresses of nodes."""
    if isinstance(observed, tuple):
        return tuple(_shown(each, planes) for each in observed)
    if not isinstance(observed, ApiEvent):
        return observed

    def shown(obj: Any) -> Any:
        if obj is None:
            return None
        address = next(filter(None, (address_of(each, obj) for each in planes)), "")
        return equated_with(obj, as_shown(obj, address))

    return evolve(observed, obj=shown(observed.obj), before=shown(observed.before))
