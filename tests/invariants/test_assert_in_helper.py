"""An invariant's ``assert`` may be in a helper. One that can never fail is still rejected."""

import math
from collections import Counter
from functools import partial
from types import SimpleNamespace

import pytest

from wavetank.invariants.validation import InvalidInvariantError, wrap_with_validation


def expect(count):
    assert count, "none"


def messages(count):
    if not count:
        yield "none"


def is_even(count):
    return count == 0 or not is_even(count - 1)


def in_a_loop(count):
    for check in CHECKS:
        check(count)


def nested(count):
    def inner():
        assert count, "none"

    inner()


def forgets_assert(count):
    is_even(count)


def forgets_assert_and_uses_python(count):
    math.isclose(Counter([count]).total(), 2)


def forgets_yield_from(count):
    messages(count)


CHECKS = [partial(expect)]
LIBRARY = SimpleNamespace(expect=expect)
SPELLINGS = {
    "global": lambda count: expect(count),
    "only when it fails": lambda count: None if count else expect(count),
    "attribute": lambda count: LIBRARY.expect(count),
    "default": lambda count, check=expect: check(count),
    "closure": (lambda check: lambda count: check(count))(expect),
    "list": in_a_loop,
    "nested": nested,
}


@pytest.mark.parametrize("invariant", SPELLINGS.values(), ids=SPELLINGS)
def test_a_helpers_assertion_decides(invariant):
    check = wrap_with_validation(invariant, has_result=False)
    assert list(check(1)) == []
    assert list(check(0)) == ["none"]


@pytest.mark.parametrize(
    "invariant", [forgets_assert, forgets_assert_and_uses_python, forgets_yield_from]
)
def test_an_invariant_that_ignores_its_helpers_result_is_rejected(invariant):
    with pytest.raises(InvalidInvariantError, match="returns None"):
        list(wrap_with_validation(invariant, has_result=False)(1))
