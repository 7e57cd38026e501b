"""The greedy shrinker, on tuples of numbers that fail if they contain 3 and 5."""

from wavetank.search.shrinker import shrink_greedily

START = (1, 3, 4, 5)


def without_one(numbers):
    return ((tuple(n for n in numbers if n != gone), gone) for gone in numbers)


def shrink(**limits):
    attempts = []

    def reproduce(numbers):
        attempts.append(numbers)
        return numbers if {3, 5} <= {*numbers} else None

    return list(shrink_greedily(START, without_one, reproduce, **limits)), attempts


def test_each_improvement_is_yielded_and_no_change_is_tried_twice():
    assert shrink() == ([(3, 4, 5), (3, 5)], [(3, 4, 5), (4, 5), (3, 5), (3,)])


def test_limits_end_the_attempts():
    assert shrink(max_attempts=2) == ([(3, 4, 5)], [(3, 4, 5), (4, 5)])
    assert shrink(should_stop=lambda: True) == ([], [])
