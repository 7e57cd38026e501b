"""Caching by object identity, which avoids comparing large values."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from inspect import CO_VARARGS
from typing import Any, Generic, ParamSpec, TypeVar

from attrs import field

from wavetank.model.values import frozen

T = TypeVar("T")
P = ParamSpec("P")


@frozen(eq=False)
class IdentityKey(Generic[T]):
    """A cache key that compares the object ``it`` by identity.

    The key keeps the object alive, so its id cannot be reused.
    """

    it: T = field(repr=False)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, IdentityKey) and other.it is self.it

    def __hash__(self) -> int:
        return id(self.it)


def _fixed_argument_count(function: Any) -> int:
    """Return the number of parameters, or 0 unless all are required and positional."""
    code = function.__code__
    is_variable = function.__defaults__ or code.co_kwonlyargcount or code.co_flags & CO_VARARGS
    return 0 if is_variable else int(code.co_argcount)


def memoize_last_call(function: Callable[P, T]) -> Callable[P, T]:
    """Memoize a pure function's most recent call, comparing the arguments by identity.

    One entry suffices because several callers inspect the same state in succession.
    """
    nothing = (object(),)
    count = _fixed_argument_count(function)
    had: tuple[Any, ...] = nothing
    answer: Any = None

    def of_one(args: Any) -> Any:
        nonlocal had, answer
        if had[0] is not args:
            answer = function(args)  # type: ignore[call-arg]
            had = (args,)
        return answer

    def of_two(one: Any, two: Any) -> Any:
        nonlocal had, answer
        if had[0] is not one or had[1] is not two:
            answer = function(one, two)  # type: ignore[call-arg]
            had = one, two
        return answer

    def of_three(one: Any, two: Any, three: Any) -> Any:
        nonlocal had, answer
        if had[0] is not one or had[1] is not two or had[2] is not three:
            answer = function(one, two, three)  # type: ignore[call-arg]
            had = one, two, three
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

    fixed: dict[int, Any] = {1: of_one, 2: of_two, 3: of_three}  # faster than ``*args``
    remembering: Any = wraps(function)(fixed.get(count, of_several))
    if count in fixed:  # so that arguments can be passed by name
        names = function.__code__.co_varnames[:count]
        remembering.__code__ = remembering.__code__.replace(co_varnames=names)
    remembering.cache_clear = forget
    return remembering  # type: ignore[no-any-return]


def memoize_recent_calls(size: int) -> Callable[[Callable[P, T]], Callable[P, T]]:
    """Memoize up to ``size`` calls of a pure function, comparing the arguments by identity.

    Arguments must be positional. The cache keeps them alive, and is emptied when it is full.
    """

    def decorate(function: Callable[P, T]) -> Callable[P, T]:
        known: dict[tuple[int, ...], tuple[T, Any]] = {}

        @wraps(function)
        def remembering(*args: Any) -> T:
            key: tuple[int, ...] = ()
            for each in args:  # faster than ``map`` for so few
                key += (id(each),)
            found = known.get(key)
            if found is None:
                if len(known) >= size:
                    known.clear()
                found = known[key] = function(*args), args  # type: ignore[call-arg]
            return found[0]

        remembering.cache_clear = known.clear  # type: ignore[attr-defined]
        return remembering  # type: ignore[return-value]

    return decorate
