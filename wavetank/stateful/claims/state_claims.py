"""A function of the state as a claim, as in ``tank.claim(one_pod_serves, within=30)``."""

from __future__ import annotations

from annotationlib import Format
from collections.abc import Callable
from inspect import iscoroutinefunction, isgeneratorfunction, signature, unwrap
from typing import TYPE_CHECKING, Any

from hypothesis.stateful import invariant

from wavetank.core.errors import BadInput
from wavetank.stateful.claims.claims import Claim
from wavetank.stateful.claims.own_invariants import within_seconds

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
        self.within = within
        name = str(getattr(function, "__name__", ""))
        self._name = name if name.isidentifier() else UNNAMED
        super().__init__(within)
        self.mark_used()
        self._require_valid()

    def __repr__(self) -> str:
        return f"{self._name}({'' if self.within is None else f'within={self.within}'})"

    def _require_valid(self) -> None:
        place = self._source.position()
        if self.within is not None and (type(self.within) is not int or self.within < 0):
            raise BadInput(
                f"{place}: claim(within={self.within!r:.40}): expected whole seconds, as in "
                "within=90"
            )
        if iscoroutinefunction(self.function) or isgeneratorfunction(self.function):
            raise BadInput(f"{place}: claim: {self._name} would never run; remove async and yield")
        try:
            signature(self.function, annotation_format=Format.STRING).bind(None)
        except TypeError:
            raise BadInput(
                f"{place}: claim: {self._name} must take one argument, the state"
            ) from None

    def evaluate(self, state: object) -> bool:
        """Raise ``AssertionError`` if it is false in a state. Return if its result is True."""
        __tracebackhide__ = True
        result = self.function(state)
        if result is False:
            raise AssertionError(f"{self._source} is false")
        if result is not True and (result is not None or self._name == UNNAMED):
            raise BadInput(
                f"{self._source.position()}: claim: {self._name} returned {result!r:.60}; it must "
                "assert, or return True or False"
            )
        return result is True

    def as_invariant(self, name: str, owner: type) -> Callable[..., None]:
        """Return a method with ``@invariant``. Each run of a test function has its own closure."""

        def check(machine: ModelMachine[Any]) -> None:
            __tracebackhide__ = True
            claim = machine._wavetank.made_claims.get(name, self)
            assert isinstance(claim, StateClaim)
            if claim.evaluate(machine.state):
                machine._wavetank.own_invariants.asserted.add(name)

        check.__name__ = name
        check.__qualname__ = f"{owner.__qualname__}.{name}"
        check.__module__ = owner.__module__
        check.__doc__ = self.function.__doc__ if self._name != UNNAMED else None
        vars(check)["__wrapped__"] = unwrap(self.function)  # reports name its lines and queries
        vars(check)["__signature__"] = signature(check, follow_wrapped=False)
        return invariant()(check if self.within is None else within_seconds(self.within)(check))
