"""Distinguishes the exceptions that fail a test from those that only end a run."""

from __future__ import annotations

from unittest import SkipTest

from hypothesis.errors import HypothesisException

from wavetank.core.errors import BadInput
from wavetank.core.runs.internal_errors import is_internal_error
from wavetank.stateful.claims.own_invariants import is_failed_assertion, is_invalid_invariant


class InvalidScript(BaseException):
    """A call cannot be repeated in the present state. Users' handlers must not catch this."""


class CallNotEnabled(InvalidScript):
    """Hypothesis could not make a call now. A script goes on without it, unless it has begun."""


def is_test_failure(error: BaseException) -> bool:
    """Return whether an exception fails a test: no control flow, bad input or internal error.

    A warning that ``-W error`` raises is no counterexample either.
    """
    if is_internal_error(error):
        return False
    if isinstance(error, Exception):
        is_control_flow = isinstance(error, HypothesisException | SkipTest | Warning)
        return not (is_control_flow or isinstance(error, BadInput) or is_invalid_invariant(error))
    return is_failed_assertion(error)
