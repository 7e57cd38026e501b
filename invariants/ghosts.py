"""History variables: what has happened so far, declared once and read by any invariant.

A ghost is no part of the modelled system. It is a value that begins with the initial world and is
folded along with every step; the system cannot see it, the invariants that name it can. What was
ever committed, written or promised is kept here, so the model keeps nothing for their sake::

    @ghost("tank", start=lambda tank: tank.level, sees=(Poured,))
    def highest_level(highest: int, before: Tank, seen: Poured, after: Tank) -> int:
        '''The highest level that there ever was.'''
        return max(highest, after.level)

    @always("tank", source="the label on the tank", ghosts=(highest_level,))
    def a_tank_that_was_full_is_sealed(tank: Tank, highest: int) -> Iterator[str]:
        ...

Each is folded once a step, however many read it, and not at all when nobody does. Its value is
frozen and small: an explorer keeps it beside the world.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any, Generic, TypeVar

from attrs import frozen

V = TypeVar("V", bound=Hashable)


@frozen(eq=False)
class Ghost(Generic[V]):
    """One history variable as declared.

    ``name``: that of its function, unique among those that are read together. ``component``: the
    part of the world that it is about (see ``model.world.Component``). ``doc``: what its value
    is, in words. ``start(part)``: its value in the initial world. ``fold(value, before, seen,
    after)``: its value after one observation, made in the step from one part to the other.
    ``sees``: the kinds of observation that concern it; where there are none it is folded once for
    every step that changes its part, with None for the observation. ``when``: takes out of the
    part what such a step must have changed.
    """

    name: str
    component: str
    doc: str
    start: Callable[[Any], V]
    fold: Callable[[V, Any, Any, Any], V]
    sees: tuple[type[Any], ...] = ()
    when: Callable[[Any], Any] | None = None

    def __call__(self, value: V, before: Any, seen: Any, after: Any) -> V:
        """The value after one observation: the declared function itself."""
        return self.fold(value, before, seen, after)


def ghost(
    component: str,
    *,
    start: Callable[[Any], V],
    sees: tuple[type[Any], ...] = (),
    when: Callable[[Any], Any] | None = None,
) -> Callable[[Callable[[V, Any, Any, Any], V]], Ghost[V]]:
    """Declare a history variable; invariants name it in their ``ghosts``.

    Raises ``TypeError`` when the function has no docstring: it says what the value is.
    """

    def declare(function: Callable[[V, Any, Any, Any], V]) -> Ghost[V]:
        name = function.__name__
        doc = " ".join((function.__doc__ or "").split())
        if not doc:
            raise TypeError(f"ghost {name}: say what its value is in the function's docstring")
        return Ghost(name, component, doc, start, function, sees, when)

    return declare
