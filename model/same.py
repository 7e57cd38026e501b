"""An object as a key of a cache by identity, so that large equal values need not be compared."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Any, Generic, ParamSpec, TypeVar

from attrs import field, frozen

T = TypeVar("T")
P = ParamSpec("P")


@frozen(eq=False)
class Same(Generic[T]):
    """Stands for this very object; it is kept alive, so its identity is its own meanwhile.

    ``it``: the object.
    """

    it: T = field(repr=False)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Same) and other.it is self.it

    def __hash__(self) -> int:
        return id(self.it)


def once(function: Callable[P, T]) -> Callable[P, T]:
    """A pure function that answers at once when asked again about the same objects.

    It remembers its last answer: several look at one world, one after the other.
    """
    nothing = (object(),)
    takes_one = function.__code__.co_argcount == 1 and not function.__defaults__
    had: tuple[Any, ...] = nothing
    answer: Any = None

    def of_one(about: Any) -> Any:
        nonlocal had, answer
        if had[0] is not about:
            answer = function(about)  # type: ignore[call-arg]
            had = (about,)
        return answer

    def of_several(*about: P.args, **named: P.kwargs) -> T:
        nonlocal had, answer
        if len(had) == len(about):
            for one, other in zip(had, about):  # noqa: B905  (as many, it was just asked)
                if one is not other:
                    break
            else:
                return answer  # type: ignore[no-any-return]
        answer = function(*about, **named)
        had = about
        return answer  # type: ignore[no-any-return]

    def forget() -> None:
        nonlocal had, answer
        had, answer = nothing, None

    remembering: Any = wraps(function)(of_one if takes_one else of_several)
    remembering.cache_clear = forget
    return remembering  # type: ignore[no-any-return]
