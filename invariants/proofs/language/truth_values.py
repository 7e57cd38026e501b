"""Rejects a term that a proof's Python code uses as a truth value, or looks up in a set or dict.

z3 answers ``bool(x == 3)`` by comparing the syntax of both sides, and hashes a term by its syntax.
A branch or condition would then silently vanish from the proof. Terms can come from any z3
function, so z3's own class is guarded while the proof's code runs.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

import z3

from wavetank.invariants.proofs.language.logic import InvalidProofError

_MISUSE_MESSAGES = {
    "__bool__": (
        "a formula is used as a Python truth value (if, and, or, not, in, min, max or a chained "
        "comparison); use if_else, &, |, ~, minimum, maximum or s.require"
    ),
    "__hash__": "a term is used in a Python set or as a dict key; use == with | or if_else",
}


def _guard_method(original: Callable[[Any], Any], message: str) -> Callable[[Any], Any]:
    """Return a version of a z3 method that raises ``message`` unless z3 itself calls it."""

    def method(term: Any) -> Any:
        if sys._getframe(1).f_globals.get("__name__", "").partition(".")[0] != "z3":
            raise InvalidProofError(message)
        return original(term)

    return method


_GUARDED_METHODS = {
    name: _guard_method(getattr(z3.ExprRef, name), text) for name, text in _MISUSE_MESSAGES.items()
}


@contextmanager
def forbid_truth_values() -> Iterator[None]:
    """Raise ``InvalidProofError`` if code outside z3 takes a term's truth value or hash."""
    with ExitStack() as stack:
        for name, method in _GUARDED_METHODS.items():
            stack.callback(setattr, z3.ExprRef, name, getattr(z3.ExprRef, name))
            setattr(z3.ExprRef, name, method)
        yield
