"""The contract of a model, on the smallest system there is: one counter, one fault."""

from collections.abc import Iterator

import pytest
from attrs import evolve, frozen

from wavetank.model.faults import Faults, fault_rule
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import (
    Action,
    Component,
    Model,
    NotEnabled,
    Observation,
    Rule,
    Transition,
)


@frozen
class Config:
    limit: int = 3


@frozen
class Counter:
    config: Config
    value: int = 0
    faults: Faults = Faults(FrozenMap({"reset": 1}))


@frozen
class Add(Action):
    amount: int


@frozen
class Reset(Action):
    """The counter forgets."""


@frozen
class Added(Observation):
    value: int


def add(state: Counter, action: Add) -> Transition[Counter]:
    value = state.value + action.amount
    return Transition(evolve(state, value=value), (Added(value),))


def above_limit(state: Counter, action: Add) -> str | None:
    if state.value + action.amount > state.config.limit:
        return f"{state.value} + {action.amount} is above the limit of {state.config.limit}"
    return None


ADD = Rule(Add, add, lambda state: ((1, 2),), above_limit)
RESET = fault_rule(
    "reset", Reset, lambda state, _: Transition(evolve(state, value=0)), lambda _: ()
)
COUNTER = Model(
    name="counter",
    config=Config,
    start=Counter,
    rules=(ADD, RESET),
    components=(Component("counter", lambda state: state),),
    recovery=lambda state: (Add(1),),
)


@pytest.fixture
def start() -> Counter:
    return COUNTER.start(Config())


def test_enabled_lists_the_actions_in_the_order_of_the_table(start: Counter) -> None:
    assert list(COUNTER.enabled(start)) == [Add(1), Add(2), Reset()]


def test_step_is_a_pure_function(start: Counter) -> None:
    assert COUNTER.step(start, Add(2)) == COUNTER.step(start, Add(2))
    assert COUNTER.step(start, Add(2)).observed == (Added(2),)


def test_disabled_action_raises_with_its_reason_and_changes_nothing(start: Counter) -> None:
    two = COUNTER.step(start, Add(2)).state
    with pytest.raises(NotEnabled, match=r"add amount=2: not enabled: 2 \+ 2 is above the limit"):
        COUNTER.step(two, Add(2))


def test_fault_is_limited_by_its_budget(start: Counter) -> None:
    once = COUNTER.step(start, Reset()).state
    assert COUNTER.why_not(once, Reset()) == "no 'reset' faults are left in this run"


def test_draws_index_domain_values_not_enabled_actions(start: Counter) -> None:
    two = COUNTER.step(start, Add(2)).state
    assert ADD.pick(start, (1,)) == ADD.pick(two, (1,)) == Add(2)
    assert ADD.pick(start, (0,)) == Add(1)


def test_action_of_another_model_is_refused(start: Counter) -> None:
    @frozen
    class Fly(Action):
        pass

    assert COUNTER.why_not(start, Fly()) == "the counter model has no action 'fly'"
    flying = COUNTER.with_rules(Rule(Fly, lambda state, _: Transition(state)))
    assert flying.why_not(start, Fly()) is None


@frozen
class Pair:
    left: Counter
    seen: tuple[Observation, ...] = ()


def test_rule_lifts_into_an_enclosing_state_with_its_observations(start: Counter) -> None:
    def put(pair: Pair, inner: Transition[Counter]) -> Transition[Pair]:
        return Transition(Pair(inner.state, pair.seen + inner.observed), inner.observed)

    lifted = ADD.lift(lambda pair: pair.left, put)
    pair = Pair(start)
    assert list(lifted.enabled(pair)) == [Add(1), Add(2)]
    assert lifted.step(pair, Add(2)).state == Pair(evolve(start, value=2), (Added(2),))


def test_action_kinds_have_snake_case_names() -> None:
    def names() -> Iterator[str]:
        for rule in COUNTER.rules:
            yield rule.action.kind()

    assert list(names()) == ["add", "reset"]
