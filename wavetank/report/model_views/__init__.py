"""View definitions: each model's :class:`Scene`, used for terminal and HTML reports.

Views are values, so the terminal and the HTML page render the same lanes, cards and arrows.
"""

from __future__ import annotations

from collections.abc import Mapping
from importlib import import_module
from typing import Any

import attrs

from wavetank.core.models import model_entry_named
from wavetank.core.scene import Card, Fact, Lane, Scene


def scene_for_model(name: str) -> Scene:
    """Return the scene of the named model, or the default scene if it defines none."""
    scene = model_entry_named(name).scene
    if isinstance(scene, Scene):
        return scene
    if not scene:
        return DEFAULT_SCENE
    found: Scene = import_module(scene).SCENE
    return found


def default_cards(state: Any) -> tuple[Card, ...]:
    """Return a single card that lists the fields of the state."""
    lane = Lane("world", "state")
    if not attrs.has(type(state)):
        return (Card(lane, (Fact("state", str(state)),)),)
    facts = (
        Fact(f.name.replace("_", " "), _format_field(getattr(state, f.name)))
        for f in attrs.fields(type(state))
    )
    return (Card(lane, tuple(facts)),)


def _format_field(value: Any) -> str:
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{key}: {_format_field(item)}" for key, item in value.items()) + "}"
    return str(value)


DEFAULT_SCENE = Scene(default_cards)
"""The default scene, for a model that defines none."""
