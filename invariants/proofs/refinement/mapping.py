"""The interface between a proof and the component of the model that refines it."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any

from attrs import frozen


class NotCovered(Exception):
    """The run has used a feature that the proof omits. The rest of the run is not checked."""


@frozen
class Refinement:
    """A refinement mapping, whose state is an immutable value.

    - ``start(part)``: returns the state for the initial component.
    - ``step(state, before, seen, after)``: returns the next state, or the same object for a
      stuttering step. Raises ``NotAStep`` if the step is not an abstract one, or
      ``NotCovered``.
    - ``sees``: the observation types for which ``step`` is called. If empty, it is called once for
      every step, with None.
    - ``gap(state)``: the reason why the proof does not cover this state, or "". Unlike
      ``NotCovered``, a gap can close again.
    """

    start: Callable[[Any], Hashable]
    step: Callable[[Any, Any, Any, Any], Hashable]
    sees: tuple[type[Any], ...] = ()
    gap: Callable[[Any], str] = lambda state: ""
