"""Bugs that a shortcut could hide: each is found all the same."""

from collections.abc import Callable, Iterator
from typing import Any, NewType

import pytest
from attrs import evolve, frozen

from tests.search.explore.questions import invariant, search_problem
from wavetank.core.errors import BadInput
from wavetank.invariants.invariant import Kind
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Component, Model, Rule, Transition
from wavetank.model.raft.group.links import Deliver
from wavetank.model.renaming import Symmetry
from wavetank.report.search_summary import format_search_result
from wavetank.search.explore.bounds import build_search_problem
from wavetank.search.explore.explore import explore
from wavetank.search.explore.search import SearchLimits, SearchOptions
from wavetank.search.explore.space import SearchProblem

Who = NewType("Who", int)
ALIKE = Symmetry("counters", Who, lambda start: start.counts)


@frozen
class Counters:
    counts: FrozenMap[Who, int]
    box: tuple[str, ...] = ("letter",)
    is_wrong: bool = False


@frozen
class Count(Action):
    who: Who


def error_flag_is_unset(state: Counters) -> Iterator[str]:
    yield from ["it is not"] * state.is_wrong


def counter_problem(goes_wrong: Callable[[Counters, Who], bool], **shortcuts: Any) -> SearchProblem:
    """Three count to five."""

    def count(state: Counters, action: Count) -> Transition[Counters]:
        counts = state.counts.set(action.who, min(5, state.counts[action.who] + 1))
        return Transition(evolve(state, counts=counts, is_wrong=goes_wrong(state, action.who)))

    start = Counters(FrozenMap({1: 0, 2: 0, 3: 0}))
    rules, whole = (Rule(Count, count, lambda _: ((1, 2, 3),)),), (Component("all", lambda w: w),)
    model = Model("counters", object, lambda _: start, rules, whole, lambda _: (), **shortcuts)
    return SearchProblem(model, None, (invariant(error_flag_is_unset, of="all"),))


@pytest.mark.slow
@pytest.mark.parametrize("special", [1, 2, 3])
def test_symmetry_finds_a_bug_in_an_asymmetric_rule(special: int) -> None:
    def goes_wrong(state: Counters, who: Who) -> bool:
        return who == special and state.counts[who] == 2 and {*state.counts.values()} == {2, 4, 5}

    question = counter_problem(goes_wrong, parts=("counts.*",), symmetries=(ALIKE,))
    assert explore(question, how="symmetry").trace is not None


@pytest.mark.slow
def test_verdict_reports_its_spot_checked_assumptions() -> None:
    explored = explore(search_problem("etcd clients=2 requests=0"), how="spot checks")
    assert any(
        line.startswith("Search complete, assuming")
        for line in format_search_result(explored, SearchOptions())
    )


def test_symmetry_is_abandoned_if_it_drops_relevant_state() -> None:
    tidy = evolve(ALIKE, tidy=lambda _: {Counters: lambda state: evolve(state, box=())})
    question = counter_problem(
        lambda w, who: bool(w.box) and w.counts[who] == 1, symmetries=(tidy,)
    )
    assert "`tidy`" in explore(question, how="symmetry").method.given_up[0]


def test_sequence_pattern_counts_as_a_read() -> None:
    def goes_wrong(state: Counters, who: Who) -> bool:
        match state.box:
            case [_]:
                return tuple(state.counts.values()) == (3, 4, 2)
        return False

    explored = explore(counter_problem(goes_wrong, parts=("counts.*", "box")))
    assert explored.trace is not None
    assert not explored.method.given_up


def test_step_invariant_reading_all_links_disables_the_reduction() -> None:
    def looks(before: Any, action: Action, after: Any) -> Iterator[str]:
        yield from ["too many"] * (len(after) > 6)

    asked = invariant(looks, Kind.TRANSITION, reads=lambda group: group.network.queues)
    explored = explore(search_problem("raft", asked), limits=SearchLimits(2))
    assert "looks reads the network links" in explored.method.given_up[0]


@pytest.mark.costly
@pytest.mark.parametrize("confluence", [False, True])
def test_step_invariant_sees_messages_behind_the_queue_head(confluence: bool) -> None:
    def no_copy_waits(before: Any, action: Action, after: Any) -> Iterator[str]:
        if isinstance(action, Deliver):
            first, *behind = before.network.waiting(action.source, action.target)
            if first in behind and first.index == 2 == before.node(action.target).applied:
                yield "one does"

    question = search_problem(
        "raft members=2 duplicate=1", invariant(no_copy_waits, Kind.TRANSITION)
    )
    explored = explore(question, confluence=confluence)
    assert explored.trace is not None
    assert not explored.method.given_up


@pytest.mark.costly
def test_message_dropped_by_a_full_link_is_not_in_flight() -> None:
    def commit_is_announced(before: Any, action: Action, after: Any) -> Iterator[str]:
        if action == Deliver(2, 1) and before.node(1).commit < after.node(1).commit == 2:
            leads, is_reported = after.node(1).leader == 1, after.network.has_got
            yield from ["it is not"] * (leads and not is_reported(before.network, 1, 2, bool))

    question = search_problem(
        "raft members=2 proposals=2", invariant(commit_is_announced, Kind.TRANSITION)
    )
    assert explore(question).trace is not None


@pytest.mark.slow
def test_bug_is_found_if_a_rule_raises_link_capacity() -> None:
    def widen(group: Any, action: Action) -> Transition[Any]:
        return Transition(evolve(group, network=evolve(group.network, capacity=3)))

    def two_at_most(group: Any) -> Iterator[str]:
        yield from ["three"] * (len(group.network.waiting(1, 2)) > 2)

    question = search_problem("raft members=2 proposals=2", invariant(two_at_most))
    model = question.model.with_rules(Rule(Count, widen, lambda group: ((0,),)))
    assert explore(evolve(question, model=model)).trace is not None


@pytest.mark.slow
@pytest.mark.parametrize("kind", [Kind.ALWAYS, Kind.TRANSITION])
def test_violation_with_an_empty_message_is_found(kind: Kind) -> None:
    def nothing_is_applied(*shown: Any) -> Iterator[str]:
        is_of_one = len(shown) == 1 or getattr(shown[1], "member", None) == 1
        yield from [""] * (is_of_one and shown[-1].node(1).applied == 2)

    explored = explore(search_problem("raft members=2", invariant(nothing_is_applied, kind)))
    assert explored.trace is not None
    assert not explored.method.given_up  # the tables have seen it, not a spot check


@pytest.mark.costly
def test_an_invariant_that_reads_members_for_one_link_only() -> None:
    def one_hears_early(group: Any) -> Iterator[str]:
        asked = any(each.type.name == "VOTE" for each in group.network.waiting(3, 1))
        yield from ["it does not"] * bool(asked and group.node(3).applied and group.node(2).applied)

    assert explore(
        search_problem("raft proposals=0", invariant(one_hears_early)), how="symmetry"
    ).trace


def test_a_bound_that_would_cover_nothing_is_refused() -> None:
    assert "lose_readiness" in [rule.name for rule in search_problem("kube lose_readiness=1").rules]
    with pytest.raises(BadInput, match="has no setting"):
        search_problem("full kube.tear=1")
    with pytest.raises(BadInput, match="max_inflight"):
        search_problem("raft max_inflight=0")
    with pytest.raises(BadInput, match="choose from: 1, 2, 3"):
        build_search_problem(search_problem("raft").model, (), (), only=["time_out member=9"])
