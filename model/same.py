"""Caching by object identity, which avoids comparing large values."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Any, Generic, ParamSpec, TypeVar

from attrs import field

from wavetank.model.values import frozen

T = TypeVar("T")
P = ParamSpec("P")


@frozen(eq=False)
class Same(Generic[T]):
    """A cache key that compares the object ``it`` by identity.

    The key keeps the object alive, so its id cannot be reused.
    """

    it: T = field(repr=False)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Same) and other.it is self.it

    def __hash__(self) -> int:
        return id(self.it)


def once(function: Callable[P, T]) -> Callable[P, T]:
    """Memoize a pure function's most recent call, comparing the arguments by identity.

    One entry suffices because several callers inspect the same state in succession.
    """
    nothing = (object(),)
    takes_one = function.__code__.co_argcount == 1 and not function.__defaults__
    had: tuple[Any, ...] = nothing
    answer: Any = None

    def of_one(args: Any) -> Any:
        nonlocal had, answer
        if had[0] is not args:
            answer = function(args)  # type: ignore[call-arg]
            had = (args,)
        return answer

    def of_several(*args: P.args, **named: P.kwargs) -> T:
        nonlocal had, answer
        if len(had) == len(args):
            for one, other in zip(had, args):  # noqa: B905  (lengths checked above)
                if one is not other:
                    break
            else:
                return answer  # type: ignore[no-any-return]
        answer = function(*args, **named)
        had = args
        return answer  # type: ignore[no-any-return]

    def forget() -> None:
        nonlocal had, answer
        had, answer = nothing, None

    remembering: Any = wraps(function)(of_one if takes_one else of_several)
    remembering.cache_clear = forget
    return remembering  # type: ignore[no-any-return]


def recent(size: int) -> Callable[[Callable[P, T]], Callable[P, T]]:
    """Memoize up to ``size`` calls of a pure function, comparing the arguments by identity.

    Arguments must be positional. The cache keeps them alive, and is emptied when it is full.
    """

    def decorate(function: Callable[P, T]) -> Callable[P, T]:
        known: dict[tuple[int, ...], tuple[T, Any]] = {}

        @wraps(function)
        def remembering(*args: Any) -> T:
            key = tuple(map(id, args))
            found = known.get(key)
            if found is None:
                if len(known) >= size:
                    known.clear()
                found = known[key] = function(*args), args  # type: ignore[call-arg]
            return found[0]

        remembering.cache_clear = known.clear  # type: ignore[attr-defined]
        return remembering  # type: ignore[return-value]

    return decorate
