"""Runs one unobserved round of the fault-free fair schedule, to warm up an initial state."""

from __future__ import annotations

from typing import TypeVar

from wavetank.model.interface import Model

W = TypeVar("W")


def fair_round(layer: Model[W], world: W) -> W:
    """Return the state after one round of the model's fair schedule."""
    for action in layer.calm(world):
        if layer.why_not(world, action) is None:
            world = layer.step(world, action).world
    return world
