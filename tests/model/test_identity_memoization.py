"""Memoization by identity."""

import pytest

from wavetank.model.identity_cache import memoize_last_call, memoize_recent_calls


def test_recent_calls_are_shared_by_identity_and_bounded():
    remembering = memoize_recent_calls(2)(lambda items: [*items])
    one, equal, third = [1], [1], [2]
    first = remembering(one)
    assert remembering(equal) is not first
    assert remembering(one) is first
    remembering(third)
    assert remembering(one) is not first


@pytest.mark.parametrize(
    "function",
    [
        lambda a: [a],
        lambda a, b: [a, b],
        lambda a, b, c: [a, b, c],
        lambda a, b, c, d: [a, b, c, d],
    ],
)
@pytest.mark.parametrize("memoize", [memoize_last_call, memoize_recent_calls(2)])
def test_the_last_call_is_shared_only_if_every_argument_is_identical(memoize, function):
    remembering, count = memoize(function), function.__code__.co_argcount
    arguments = [[] for _ in range(count)]
    for place in range(count):
        first = remembering(*arguments)
        assert remembering(*arguments) is first
        arguments[place] = []
        assert remembering(*arguments) is not first


@pytest.mark.parametrize("memoize", [memoize_last_call, memoize_recent_calls(2)])
def test_once_accepts_arguments_by_name(memoize):
    assert memoize(lambda whole, part: whole - part)(part=1, whole=3) == 2


def test_a_function_that_remembers_recent_calls_takes_keywords():
    subtract = memoize_recent_calls(2)(lambda first, second=0: first - second)
    assert [subtract(3), subtract(3, second=1), subtract(second=3, first=1)] == [3, 2, -2]
