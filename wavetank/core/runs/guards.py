"""Guard evaluation for fair schedulers, which try the same actions until none is enabled."""

from __future__ import annotations

from typing import Generic, TypeVar

from wavetank.model.interface import Action, Model, Row

W = TypeVar("W")


class GuardCache(Generic[W]):
    """The actions found disabled in the most recent state, by identity."""

    def __init__(self, layer: Model[W]) -> None:
        self._rule_of = layer.rule_of
        self._world: W | None = None
        self._disabled: dict[int, Action] = {}

    def rule_if_enabled(self, world: W, action: Action) -> Row[W] | None:
        """Return the action's rule if it is enabled in this state, otherwise None."""
        if world is not self._world:
            self._world, self._disabled = world, {}
        elif id(action) in self._disabled:
            return None
        row = self._rule_of(action)
        if row is not None and row.why_not(world, action) is None:
            return row
        self._disabled[id(action)] = action
        return None
