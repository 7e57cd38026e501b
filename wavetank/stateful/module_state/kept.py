"""The objects that outlast a run: those of real threads, of wider fixtures, and ``across_runs``."""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from traceback import walk_stack
from types import CodeType, FunctionType, ModuleType
from typing import Any, TypeVar

from wavetank.core.errors import BadInput
from wavetank.core.interception.thread_state import real_thread_id
from wavetank.invariants.visibility import with_nested_code
from wavetank.stateful.module_state.discovery import is_users_class
from wavetank.stateful.module_state.references import reachable
from wavetank.stateful.user_code.call_sites import is_users_file

T = TypeVar("T")

_marked: list[object] = []

_fixtures: list[Mapping[object, object]] = []


def across_runs(value: T) -> T:
    """Return a list, a ``Counter`` or another mutable object that all runs and clients share.

    Any other state of a module is restored before each run. Use this one to collect values::

        SEEN = across_runs([])
    """
    if isinstance(value, int | float | str | bytes | tuple | frozenset) or value is None:
        raise BadInput(
            f"across_runs: a {type(value).__name__} cannot change; pass a list, a set, a dict or a "
            "collections.Counter"
        )
    _marked.append(value)
    return value


def keep_fixtures(values: Mapping[object, object]) -> None:
    """Never restore what this mapping has at the time: the fixtures that outlast a test."""
    _fixtures[:] = [values]


class Kept:
    """What is kept by now: ``objects`` by identity, and the ``names`` in each module."""

    def __init__(self) -> None:
        self.names: defaultdict[int, set[str]] = defaultdict(set)
        marked = (*_marked, *(value for each in _fixtures for value in each.values()))
        found = [e for e in reachable(marked) if not issubclass(type(e), type | ModuleType)]
        found += reachable(self._of_real_threads(), self._used_by)
        self.objects = {id(each): each for each in found if type(each) is not ModuleType}

    def _of_real_threads(self) -> Iterator[object]:
        for thread, innermost in sys._current_frames().items():
            if thread == real_thread_id():
                continue
            for frame, _ in walk_stack(innermost):
                if frame.f_locals is not frame.f_globals:
                    yield from list(frame.f_locals.values())
                    yield from self._named_in(frame.f_code, frame.f_globals)

    def _used_by(self, value: Any) -> Iterable[object]:
        """A server reaches the user's objects through the code of its handlers."""
        if type(value) is FunctionType:
            named = self._named_in(value.__code__, value.__globals__)
            return value.__closure__, value.__defaults__, *named
        if issubclass(type(value), type) and is_users_class(value):
            return *vars(value).values(), *value.__bases__
        return ()

    def _named_in(self, code: CodeType, variables: Mapping[str, Any]) -> Iterator[object]:
        if not is_users_file(code.co_filename):
            return
        names = {name for each in with_nested_code(code) for name in each.co_names}
        modules = (variables.get(name, sys.modules.get(name)) for name in names)
        for space in (variables, *(vars(each) for each in modules if type(each) is ModuleType)):
            if is_users_file(space.get("__file__") or "<"):
                self.names[id(space)] |= names
                yield from (space[name] for name in names if name in space)
