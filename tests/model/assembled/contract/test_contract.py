"""The contract that every model, including a custom one, offers to its drivers.

The models are in ``tests/model/assembled/contract/models.py``. Each property is checked in the
states that some random walks reach.
"""

from collections import Counter
from collections.abc import Iterator
from operator import contains
from typing import Any

import pytest
from attrs import fields, frozen

from tests.model.assembled.contract.models import MODELS, cached_random_states, random_states
from wavetank.model.digest import digest
from wavetank.model.domains import UnboundedDomain
from wavetank.model.faults import Faults, fault_rule
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import (
    Action,
    Component,
    Model,
    NotEnabled,
    Rule,
    Schedule,
    Steps,
    Transition,
)


@pytest.fixture(params=MODELS)
def model(request: pytest.FixtureRequest) -> Model[Any]:
    return MODELS[request.param]


def test_every_kind_of_action_has_a_name_of_its_own(model: Model[Any]) -> None:
    names = Counter(rule.name for rule in model.rules)
    assert [name for name, count in names.items() if count > 1] == []


@pytest.mark.slow
def test_disallowed_rule_has_no_enabled_actions(model: Model[Any]) -> None:
    for state in cached_random_states(model):
        for rule in model.rules:
            if not rule.allowed(state):
                assert list(rule.enabled(state)) == [], rule.name


def all_actions_of(rule: Any, state: Any) -> Iterator[Any]:
    """Every action of a kind: the product of its domains, an open one with what is there now."""
    found: list[tuple[Any, ...]] = [()]
    for domain in rule.domains(state):
        found = [
            (*values, value)
            for values in found
            for value in (domain.there(*values) if isinstance(domain, UnboundedDomain) else domain)
        ]
    return (rule.action(*values) for values in found)


@pytest.mark.slow
def test_enabled_actions_are_the_domains_filtered_by_precondition(model: Model[Any]) -> None:
    for state in cached_random_states(model):
        for rule in model.rules:
            possible = [
                each for each in all_actions_of(rule, state) if rule.why_not(state, each) is None
            ]
            assert list(rule.enabled(state)) == possible, rule.name


@pytest.mark.slow
def test_enabled_actions_are_within_the_domains(model: Model[Any]) -> None:
    for state in cached_random_states(model):
        for rule in model.rules:
            for action in rule.enabled(state):
                values = [getattr(action, field.name) for field in fields(rule.action)]
                assert all(map(contains, rule.domains(state), values, strict=False)), action


@pytest.mark.slow
def test_candidates_are_distinct_and_within_the_domains(model: Model[Any]) -> None:
    for state in random_states(model, walks=1):
        for rule in model.rules:
            there = None if rule.candidates is None else rule.candidates(state)
            if there is not None:
                every = set(all_actions_of(rule, state))
                listed = list(there)
                assert set(listed) <= every, rule.name
                assert len(set(listed)) == len(listed), rule.name


@pytest.mark.slow
def test_domains_only_grow_at_their_end(model: Model[Any]) -> None:
    start = model.start(model.config())
    before = {rule.name: rule.domains(start) for rule in model.rules}
    for state in random_states(model, walks=1, every=1):
        if state is start:
            before = {rule.name: rule.domains(start) for rule in model.rules}
        for rule in model.rules:
            now = rule.domains(state)
            for old, new in zip(before[rule.name], now, strict=True):
                assert tuple(new[: len(old)]) == tuple(old), rule.name
            before[rule.name] = now


@pytest.mark.slow
def test_equal_states_have_equal_hashes_and_digests(model: Model[Any]) -> None:
    once = list(random_states(model, walks=2))
    again = list(random_states(model, walks=2))
    assert once == again
    assert [hash(state) for state in once] == [hash(state) for state in again]
    assert [digest(state) for state in once] == [digest(state) for state in again]
    assert len({digest(state) for state in once}) == len(set(once))


@pytest.mark.slow
def test_step_does_not_mutate_the_previous_state(model: Model[Any]) -> None:
    for state in random_states(model, walks=1):
        was = digest(state)
        for action in model.enabled(state):
            model.step(state, action)
        assert digest(state) == was


@pytest.mark.slow
def test_schedule_consists_of_enabled_steps(model: Model[Any]) -> None:
    schedules = [row for row in model.rules if isinstance(row, Schedule)]
    for state in cached_random_states(model):
        for row in schedules:
            for action in row.enabled(state):
                observed: list[Any] = []
                end = state
                for small, transition in model.transitions(state, action):
                    assert isinstance(model.rule_of(small), Rule)
                    assert model.why_not(end, small) is None
                    observed.extend(transition.observed)
                    end = transition.state
                assert model.step(state, action) == Transition(end, tuple(observed))


# A model that breaks the contract.


@frozen
class Lamp:
    lit: bool = False
    faults: Faults = Faults(FrozenMap({"blow": 1}))


@frozen
class LampConfig:
    """Its configuration: whether there is a switch at all."""

    has_switch: bool = True


@frozen
class Switch(Action):
    """The lamp goes on or off."""


@frozen
class Blink(Action):
    """The lamp goes on and off again."""


def toggle_lamp(lamp: Lamp, action: Switch) -> Transition[Lamp]:
    return Transition(Lamp(not lamp.lit, lamp.faults))


def blink_steps(lamp: Lamp, action: Blink) -> Steps[Lamp]:
    lamp = yield Switch()
    assert lamp.lit
    yield Switch()


def lamp_model(*rules: Any) -> Model[Lamp]:
    return Model(
        name="lamp",
        config=LampConfig,
        start=lambda config: Lamp(),
        rules=rules,
        components=(Component("lamp", lambda lamp: lamp),),
        recovery=lambda lamp: (),
    )


def test_model_rejects_two_action_types_with_the_same_name() -> None:
    with pytest.raises(ValueError, match="two action types named 'switch'"):
        lamp_model(Rule(Switch, toggle_lamp), Rule(Blink, toggle_lamp, name="switch"))


def test_model_rejects_two_rules_for_one_action_class() -> None:
    with pytest.raises(ValueError, match="two rules for Switch"):
        lamp_model(Rule(Switch, toggle_lamp), Rule(Switch, toggle_lamp))


def test_lifted_rule_name_is_prefixed_with_its_component() -> None:
    lifted = Rule(Switch, toggle_lamp).lift(lambda w: w, lambda w, t: t, prefix="lamp")
    assert lifted.name == "lamp.switch"


def test_disallowed_rule_gives_its_reason() -> None:
    model = lamp_model(Rule(Switch, toggle_lamp, allowed=lambda lamp: False))
    assert model.why_not(Lamp(), Switch()) == "this configuration does not allow the action"
    assert list(model.enabled(Lamp())) == []


def test_schedule_is_equivalent_to_its_small_steps() -> None:
    model = lamp_model(
        Rule(Switch, toggle_lamp),
        Schedule(Blink, blink_steps, why_not=lambda lamp, _: "it is lit" if lamp.lit else None),
    )
    made = [(small, done.state.lit) for small, done in model.transitions(Lamp(), Blink())]
    assert made == [(Switch(), True), (Switch(), False)]
    assert model.step(Lamp(), Blink()).state == Lamp()
    with pytest.raises(NotEnabled, match="it is lit"):
        list(model.transitions(Lamp(lit=True), Blink()))


def test_exhausted_fault_enables_nothing_and_gives_its_reason() -> None:
    blow = fault_rule("blow", Switch, toggle_lamp, lambda lamp: ())
    spent = blow.step(Lamp(), Switch()).state
    assert list(blow.enabled(Lamp())) == [Switch()]
    assert list(blow.enabled(spent)) == []
    assert blow.why_not(spent, Switch()) == "no 'blow' faults are left in this run"
