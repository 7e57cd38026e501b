"""The engine gives searches their turns, from one budget."""

from collections import Counter
from itertools import count, islice
from math import inf

import pytest

from wavetank.engine.turns import BUDGET_BESIDE_CORE, Engine, Offer, Played, Search


@pytest.fixture
def log():
    return []


@pytest.fixture
def search(log):
    """Return a search whose runs cost 10, and add its name to the log."""

    def make(name, runs=None, *, is_core=False, shown=None, plan=None, fails_at=None, **options):
        def offer(number):
            def play():
                log.append(name)
                failure = (name, number) if number == fails_at else None
                return Played(failure, 10, shown and frozenset([shown(number)]))

            def upcoming():
                return ((name, each) for each in islice(count(), number, runs))

            return Offer(play, is_core, plan and plan(number), upcoming)

        return Search(name, map(offer, islice(count(), runs)), **options)

    return make


def test_a_late_search_begins_before_an_early_one_goes_on_at_length(search, log):
    failure = Engine(10_000).play([search("first"), search("second"), search("last", fails_at=3)])
    assert failure == ("last", 3)
    assert Counter(log) == {"first": 4, "second": 4, "last": 4}


def test_the_samples_share_one_budget_by_their_shares(search, log):
    assert Engine(600).play([search("a"), search("b", share=2), search("c", share=3)]) is None
    assert Counter(log) == {"a": 10, "b": 20, "c": 30}


def test_what_a_short_search_leaves_goes_to_the_others(search, log):
    Engine(600).play([search("short", 5), search("long")])
    assert Counter(log) == {"short": 5, "long": 55}


def test_a_search_of_little_weight_does_not_take_all_that_is_left(search, log):
    Engine(600).play([search("short", 5), search("minor", share=0.1)])
    assert Counter(log) == {"short": 5, "minor": 6}


def test_the_core_finishes_without_any_budget(search, log):
    Engine(0).play([search("sample"), search("core", 500, is_core=True)])
    assert Counter(log) == {"core": 500}


def test_a_long_core_leaves_budget_for_the_samples_that_follow_it(search, log):
    Engine(1000).play([search("core", 500, is_core=True), search("sample")])
    end_of_core = len(log) - log[::-1].index("core")
    assert log[:end_of_core].count("sample") == 100 * BUDGET_BESIDE_CORE
    assert log.count("sample") == 100


def test_a_search_that_shows_nothing_new_gets_fewer_turns(search, log):
    Engine(3000).play([search("stale", shown=lambda n: "same"), search("fresh", shown=lambda n: n)])
    counts = Counter(log)
    assert 2 * counts["stale"] < counts["fresh"]


def test_no_plan_is_played_twice_whichever_search_offers_it(search, log):
    engine = Engine(10_000)
    engine.play([search("a", 9, plan=lambda n: n % 3), search("b", 5, plan=lambda n: n)])
    assert len(log) == 5


def test_a_waiting_search_is_asked_again(search, log):
    def after_three():
        while len(log) < 3:
            yield None
        yield from search("waiting", 1).offers

    Engine(1000).play([Search("waiting", after_three()), search("other", 5)])
    assert log == ["other"] * 3 + ["waiting"] + ["other"] * 2


def test_the_last_search_waits_for_all_samples_too(search, log):
    Engine(100).play([search("last", 1, is_core=True, begins_after=inf), search("sample")])
    assert log == ["sample"] * 10 + ["last"]


def test_a_further_call_continues_after_a_failure(search, log):
    engine = Engine(50)
    searches = [search("a", fails_at=1)]
    assert engine.play(searches) == ("a", 1)
    assert engine.play(searches) is None
    assert len(log) == 5


def test_background_searches_take_turns_and_keep_a_part_of_the_budget(search, log):
    background = [search("background")]
    engine = Engine(1000, background)
    engine.play([search("given")])
    assert Counter(log) == {"given": 45, "background": 45}
    engine.play(background)
    assert len(log) == 100


def test_the_forecast_has_the_runs_that_are_played_next(search, log):
    engine = Engine(90)
    forecasts = []

    def looking():
        forecasts.extend(engine.upcoming())
        return Played(work=10)

    late = Search("looking", iter([Offer(looking, is_core=True)]), begins_after=15)
    engine.play([search("a"), search("b", share=2), late])
    assert forecasts
    assert {name for name, _ in forecasts} == {"a", "b"}
    assert len(forecasts) <= 9
