"""Separates the attributes that the user's code has stored on a machine from the built-in ones."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

_BUILT_IN = "_wavetank_built_in_attributes"


def note_built_in_attributes(machine: ModelMachine[Any], names: Iterable[str]) -> None:
    """Record that these attributes of a machine are not the user's."""
    vars(machine).setdefault(_BUILT_IN, {_BUILT_IN}).update(names)


def users_attributes(machine: ModelMachine[Any]) -> dict[str, Any]:
    """Return what the user's code has stored on a machine."""
    built_in = vars(machine).get(_BUILT_IN, ())
    return {name: value for name, value in vars(machine).items() if name not in built_in}
