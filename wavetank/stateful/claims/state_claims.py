"""A function of the state as a claim, as in ``tank.claim(one_pod_serves, within=30)``."""

from __future__ import annotations

import ast
import linecache
from collections.abc import Callable
from functools import cache, partial
from inspect import iscoroutinefunction, isgeneratorfunction, unwrap
from types import CodeType
from typing import TYPE_CHECKING, Any

from wavetank.core.errors import BadInput
from wavetank.model.signatures import signature
from wavetank.stateful.claims.claims import Check, Claim
from wavetank.stateful.user_code.assertions import is_check
from wavetank.stateful.user_code.user_source import function_at

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

CALLS_USERS_FUNCTIONS = True
"""Gives a function that an installed package defines the simulated clock."""

UNNAMED = "condition"
"""The name of the claim of a lambda."""


class StateClaim(Claim):
    """The claim that a ``function`` of the state neither fails an assertion nor returns False."""

    def __init__(self, function: Callable[[Any], object], within: int | None) -> None:
        self.function = function
        name = str(getattr(_innermost(function), "__name__", ""))
        self._name = name if name.isidentifier() else UNNAMED
        super().__init__(within)
        self.mark_used()
        self._require_valid()

    def __repr__(self) -> str:
        return f"{self._name}({'' if self.within is None else f'within={self.within}'})"

    @property
    def identity(self) -> str:
        """The claim's name and the line that makes it, since two lambdas have the same name."""
        return f"{self!r} {linecache.getline(*self._source).strip()}"

    def _require_valid(self) -> None:
        where = self._source.position()
        if self.within is not None and (type(self.within) is not int or self.within < 0):
            raise BadInput(
                f"{where}: claim(within={self.within!r:.40}): expected whole seconds, as in "
                "within=90"
            )
        if iscoroutinefunction(self.function) or isgeneratorfunction(self.function):
            raise BadInput(f"{where}: claim: {self._name} would never run; remove async and yield")
        try:
            signature(self.function).bind(None)
        except TypeError:
            problem = f"{self._name} must take one argument, the state"
            raise BadInput(f"{where}: claim: {problem}") from None

    def evaluate(self, state: object) -> bool:
        """Raise ``AssertionError`` if the claim is false. Return whether the result was True."""
        __tracebackhide__ = True
        result = self.function(state)
        if result is False:
            raise AssertionError(f"{self._source} is false")
        has_passed_by_asserting = result is None and not _returns_value(self.function)
        if result is not True and not has_passed_by_asserting:
            raise BadInput(
                f"{self._source.position()}: claim: {self._name} returned {result!r:.60}; it must "
                "assert, or return True or False"
            )
        return result is True

    @property
    def as_member(self) -> str:
        """What to write in the body of a class in place of a call of ``claim``."""
        return "an @invariant"

    def _new_check(self, name: str) -> Check:
        def check(machine: ModelMachine[Any]) -> None:
            __tracebackhide__ = True
            if self.evaluate(machine.state):
                machine._wavetank.own_invariants.note_asserted(name)

        check.__doc__ = _innermost(self.function).__doc__ if self._name != UNNAMED else None
        vars(check)["__wrapped__"] = _innermost(self.function)  # reports name its lines and queries
        return check


def _innermost(function: Callable[..., Any]) -> Callable[..., Any]:
    return _innermost(function.func) if isinstance(function, partial) else unwrap(function)


def _returns_value(function: Callable[..., Any]) -> bool:
    """Return whether a function only returns its verdict. A result of None is then a mistake."""
    code = getattr(_innermost(function), "__code__", None)
    return code is not None and _has_only_results(code)


@cache
def _has_only_results(code: CodeType) -> bool:
    if (definition := function_at(code.co_filename, code.co_firstlineno)) is None:
        return code.co_name == "<lambda>"
    nodes = list(ast.walk(definition))
    has_result = any(isinstance(each, ast.Return) and each.value for each in nodes)
    return has_result and not any(map(is_check, nodes))
