"""Memoization by identity."""

from wavetank.model.same import recent


def test_recent_calls_are_shared_by_identity_and_bounded():
    remembering = recent(2)(lambda items: [*items])
    one, equal, third = [1], [1], [2]
    first = remembering(one)
    assert remembering(equal) is not first
    assert remembering(one) is first
    remembering(third)
    assert remembering(one) is not first
