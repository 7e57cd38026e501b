"""Whether a user's plugin of the scheduler keeps the contract; what does not is told with its line.

How its functions are called is looked at when it is added, what they return each time.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Generator
from typing import Any

from attrs import evolve

from wavetank.model.program import NoProgram
from wavetank.model.scheduler.plugin import PROGRAMS, Plugin, Wait
from wavetank.model.scheduler.profile import CURRENT
from wavetank.model.scheduler.refusal import Refusal
from wavetank.model.scheduler.scores import MAX_NODE_SCORE
from wavetank.support.errors import BadInput

CALLED_WITH = {
    "pre_enqueue": ("pod",),
    "pre_filter": ("pod", "snapshot"),
    "score": ("pod", "nodes", "snapshot"),
    "normalize": ("scores",),
    "post_filter": ("view", "pod", "snapshot"),
    "hint": ("pod", "event"),
    **dict.fromkeys(("filter", "reserve", "permit"), ("pod", "info", "snapshot")),
    **dict.fromkeys(("pre_bind", "bind", "post_bind", "unreserve"), ("view", "pod", "node")),
}

REFUSING = ("pre_enqueue", "filter", "reserve", "permit", "pre_bind", "bind")


def checked(plugin: Any, place: str) -> Plugin:
    """The plugin, whose answers are looked at. Raises ``BadInput`` unless it can be a row."""
    if not isinstance(plugin, Plugin):
        raise BadInput(f'{place}: add_plugin: expected Plugin("Name", filter=...), say')
    if not plugin.name or plugin.name in CURRENT.plugins:
        raise BadInput(f"{place}: a plugin needs a name of its own, not {plugin.name!r}")
    guarded: dict[str, Any] = {}
    for point, given in CALLED_WITH.items():
        function, what = getattr(plugin, point), f"{place}: plugin {plugin.name}: {point}"
        if function is None:
            continue
        try:
            inspect.signature(function).bind(*given)
        except TypeError:
            raise BadInput(f"{what} must be a function of ({', '.join(given)})") from None
        guarded[point] = _guarded(plugin, point, what)
    return evolve(plugin, **guarded)


def _guarded(plugin: Plugin, point: str, what: str) -> Callable[..., Any]:
    function = getattr(plugin, point)

    def sound(said: Any, seen: tuple[Any, ...]) -> Any:
        expected = None if said is None else _expected(plugin, point, said, seen)
        if expected:
            raise NoProgram(f"{what} returns {said!r:.60}; expected {expected}")
        return said

    def as_program(*seen: Any) -> Generator[Any, Any, Any]:
        said = function(*seen)
        return sound((yield from said) if inspect.isgenerator(said) else said, seen)

    return as_program if point in PROGRAMS else lambda *seen: sound(function(*seen), seen)


def _expected(plugin: Plugin, point: str, said: Any, seen: tuple[Any, ...]) -> str | None:
    """What would be right, None if this is."""
    if point in REFUSING:
        refuses = isinstance(said, Refusal) and isinstance(said.reasons, tuple)
        waits = point == "permit" and isinstance(said, Wait)
        return None if refuses or waits else 'None, or Refusal(("why",))'
    if point in ("score", "normalize"):
        if not isinstance(said, list | tuple) or len(said) != len(seen[point == "score"]):
            return "a list with one number a node"
        is_final = point == "normalize" or plugin.normalize is None
        if is_final and not all(0 <= each <= MAX_NODE_SCORE for each in said):
            return f"scores from 0 to {MAX_NODE_SCORE}"
    return None
