"""Skips a user's z3 invariant in states in which its queries return what they did before.

Most steps change a cache or a queue, and no object. An invariant that calls a solver for 15 ms
would spend minutes on 15,000 such states, which have a few hundred distinct lists of pods.

An invariant is pure. If it held, and read the state only through queries, then it holds wherever
these return the same objects. Only such passes are cached: a violation always comes from a call
with the state itself.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from copy import copy
from functools import wraps
from inspect import getmodule, isclass, ismodule, isroutine
from typing import Any

FORWARDS_QUERIES = True
"""Makes ``query_hooks.py`` attribute a query to the caller of this module."""

MAX_CACHED_PASSES = 1024

_QUERIES = ("objects", "get", "pods_of", "ready_pods", "pods_on_node")
"""The queries that return stored objects, which stay the same objects until they are written."""

_Call = tuple[str, tuple[Any, ...], dict[str, Any]]
_Check = Callable[[Any], Iterator[str]]


class _OtherRead(BaseException):
    """The invariant needs more than queries. ``except Exception`` must not catch this."""


class _QueryRecorder:
    """Stands in for a state, and appends to the ``calls`` and ``results`` of its queries."""

    def __init__(self, state: Any, calls: list[_Call], results: list[Any]) -> None:
        self._recording = state, calls, results

    def __getattribute__(self, name: str) -> Any:
        state, calls, results = object.__getattribute__(self, "_recording")

        def query(*args: Any, **options: Any) -> Any:
            calls.append((name, args, {key: copy(value) for key, value in options.items()}))
            results.append(getattr(state, name)(*args, **options))
            return results[-1]

        if name not in _QUERIES:
            calls.append((name, (), {}))  # without a result, in case the exception is caught
            raise _OtherRead
        return query

    def __eq__(self, other: object) -> bool:  # this also makes it unhashable
        raise _OtherRead


def _identities(results: list[Any]) -> tuple[Any, ...]:
    return tuple(tuple(map(id, each)) if type(each) is tuple else id(each) for each in results)


class _PassCache:
    """The results of the queries ``_calls`` with which an invariant has held."""

    def __init__(self, check: _Check) -> None:
        self.is_usable = True
        self._check = check
        self._calls: list[_Call] = []
        self._passes: dict[tuple[Any, ...], list[Any]] = {}  # the values keep the IDs in use

    def holds(self, state: Any) -> bool:
        """Return True if the invariant holds, and False if it must be called with the state."""
        with suppress(Exception):
            results = [getattr(state, name)(*args, **kw) for name, args, kw in self._calls]
            if _identities(results) in self._passes:
                return True
        return self._record_pass(state)

    def _record_pass(self, state: Any) -> bool:
        calls: list[_Call] = []
        results: list[Any] = []
        try:
            is_violated = bool(list(self._check(_QueryRecorder(state, calls, results))))
        except (_OtherRead, Exception):
            self.is_usable = False
            return False
        self.is_usable = len(results) == len(calls)
        if is_violated or not self.is_usable:
            return False
        if calls != self._calls or len(self._passes) >= MAX_CACHED_PASSES:
            self._passes.clear()
        self._calls = calls
        self._passes[_identities(results)] = results
        return True


def imports_z3(function: Callable[..., Any]) -> bool:
    """Return whether a function's file imports z3. Without a solver, the cache saves little."""
    values = getattr(function, "__globals__", {}).values()
    modules = (
        getmodule(each) for each in values if ismodule(each) or isroutine(each) or isclass(each)
    )
    return any(each and each.__name__.partition(".")[0] == "z3" for each in modules)


def with_query_cache(check: _Check) -> _Check:
    """Wrap the check of an ``always`` invariant on a whole cluster. Its verdicts stay the same."""
    cache = _PassCache(check)

    @wraps(check)
    def cached_check(state: Any) -> Iterator[str]:
        if not (cache.is_usable and cache.holds(state)):
            yield from check(state)

    return cached_check
