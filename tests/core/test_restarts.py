"""The one way in which a search starts again."""

from contextlib import suppress

import pytest

from wavetank.core.restarts import Restart, restarting


def test_a_search_gets_each_need_that_has_ended_it():
    needs = []

    def search(need):
        needs.append(need)
        if len(needs) < 3:
            raise Restart(len(needs))
        return "held"

    assert restarting(int, search) == "held"
    assert needs == [None, 1, 2]


def test_a_need_of_another_kind_restarts_its_own_search():
    attempts = []

    def outer(fixture):
        def inner(size):
            attempts.append((fixture, size))
            if size is None:
                raise Restart(1)
            if fixture is None:
                raise Restart("database")

        restarting(int, inner)

    restarting(str, outer)
    assert attempts == [(None, None), (None, 1), ("database", None), ("database", 1)]


def test_a_handler_of_the_users_does_not_catch_a_restart():
    with pytest.raises(Restart), suppress(Exception):
        raise Restart(1)
