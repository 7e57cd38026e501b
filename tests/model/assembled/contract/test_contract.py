"""What every layer promises to those who drive it, a user's own layer included.

The layers are in ``tests/model/assembled/contract/models.py``. Each property is checked in the
states that some random walks reach.
"""

from collections import Counter
from collections.abc import Iterator
from operator import contains
from typing import Any

import pytest
from attrs import fields, frozen

from tests.model.assembled.contract.models import LAYERS, random_worlds, usual_worlds
from wavetank.model.digest import digest
from wavetank.model.domains import OpenDomain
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


@pytest.fixture(params=LAYERS)
def layer(request: pytest.FixtureRequest) -> Model[Any]:
    return LAYERS[request.param]


def test_every_kind_of_action_has_a_name_of_its_own(layer: Model[Any]) -> None:
    names = Counter(rule.name for rule in layer.rules)
    assert [name for name, count in names.items() if count > 1] == []


def test_what_is_not_allowed_is_never_enabled(layer: Model[Any]) -> None:
    for world in usual_worlds(layer):
        for rule in layer.rules:
            if not rule.allowed(world):
                assert list(rule.enabled(world)) == [], rule.name


def all_of(rule: Any, world: Any) -> Iterator[Any]:
    """Every action of a kind: the product of its domains, an open one with what is there now."""
    found: list[tuple[Any, ...]] = [()]
    for domain in rule.domains(world):
        found = [
            (*values, value)
            for values in found
            for value in (domain.there(*values) if isinstance(domain, OpenDomain) else domain)
        ]
    return (rule.action(*values) for values in found)


def test_enabled_are_the_domains_filtered_by_why_not(layer: Model[Any]) -> None:
    for world in usual_worlds(layer):
        for rule in layer.rules:
            possible = [each for each in all_of(rule, world) if rule.why_not(world, each) is None]
            assert list(rule.enabled(world)) == possible, rule.name


def test_what_is_enabled_is_in_the_domains(layer: Model[Any]) -> None:
    for world in usual_worlds(layer):
        for rule in layer.rules:
            for action in rule.enabled(world):
                values = [getattr(action, field.name) for field in fields(rule.action)]
                assert all(map(contains, rule.domains(world), values)), action


def test_candidates_are_cheap_because_they_are_few(layer: Model[Any]) -> None:
    for world in random_worlds(layer, walks=1):
        for rule in layer.rules:
            there = None if rule.candidates is None else rule.candidates(world)
            if there is not None:
                every = set(all_of(rule, world))
                listed = list(there)
                assert set(listed) <= every, rule.name
                assert len(set(listed)) == len(listed), rule.name


def test_domains_only_grow_at_their_end(layer: Model[Any]) -> None:
    start = layer.start(layer.config())
    before = {rule.name: rule.domains(start) for rule in layer.rules}
    for world in random_worlds(layer, walks=1, every=1):
        if world is start:
            before = {rule.name: rule.domains(start) for rule in layer.rules}
        for rule in layer.rules:
            now = rule.domains(world)
            for old, new in zip(before[rule.name], now, strict=True):
                assert tuple(new[: len(old)]) == tuple(old), rule.name
            before[rule.name] = now


@pytest.mark.slow
def test_equal_worlds_hash_and_digest_alike(layer: Model[Any]) -> None:
    once = list(random_worlds(layer, walks=2))
    again = list(random_worlds(layer, walks=2))
    assert once == again
    assert [hash(world) for world in once] == [hash(world) for world in again]
    assert [digest(world) for world in once] == [digest(world) for world in again]
    assert len({digest(world) for world in once}) == len(set(once))


def test_a_step_leaves_the_world_before_it_as_it_was(layer: Model[Any]) -> None:
    for world in random_worlds(layer, walks=1):
        was = digest(world)
        for action in layer.enabled(world):
            layer.step(world, action)
        assert digest(world) == was


def test_a_schedule_is_made_of_steps_that_are_enabled(layer: Model[Any]) -> None:
    schedules = [row for row in layer.rules if isinstance(row, Schedule)]
    for world in usual_worlds(layer):
        for row in schedules:
            for action in row.enabled(world):
                observed: list[Any] = []
                end = world
                for small, transition in layer.transitions(world, action):
                    assert isinstance(layer.rule_of(small), Rule)
                    assert layer.why_not(end, small) is None
                    observed.extend(transition.observed)
                    end = transition.world
                assert layer.step(world, action) == Transition(end, tuple(observed))


# A layer that breaks the contract.


@frozen
class Lamp:
    lit: bool = False
    faults: Faults = Faults(FrozenMap({"blow": 1}))


@frozen
class Lighter:
    """Its configuration: whether there is a switch at all."""

    has_switch: bool = True


@frozen
class Switch(Action):
    """The lamp goes on or off."""


@frozen
class Blink(Action):
    """The lamp goes on and off again."""


def switched(lamp: Lamp, action: Switch) -> Transition[Lamp]:
    return Transition(Lamp(not lamp.lit, lamp.faults))


def blinks(lamp: Lamp, action: Blink) -> Steps[Lamp]:
    lamp = yield Switch()
    assert lamp.lit
    yield Switch()


def lamp_layer(*rules: Any) -> Model[Lamp]:
    return Model(
        name="lamp",
        config=Lighter,
        start=lambda config: Lamp(),
        rules=rules,
        components=(Component("lamp", lambda lamp: lamp),),
        calm=lambda lamp: (),
    )


def test_two_kinds_of_one_name_are_refused_when_the_layer_is_made() -> None:
    with pytest.raises(ValueError, match="two action types named 'switch'"):
        lamp_layer(Rule(Switch, switched), Rule(Blink, switched, name="switch"))


def test_two_rows_for_one_class_are_refused() -> None:
    with pytest.raises(ValueError, match="two rules for Switch"):
        lamp_layer(Rule(Switch, switched), Rule(Switch, switched))


def test_a_lifted_rule_has_the_name_of_the_part_before_its_own() -> None:
    lifted = Rule(Switch, switched).lift(lambda w: w, lambda w, t: t, prefix="lamp")
    assert lifted.name == "lamp.switch"


def test_a_rule_that_is_not_allowed_says_so() -> None:
    layer = lamp_layer(Rule(Switch, switched, allowed=lambda lamp: False))
    assert layer.why_not(Lamp(), Switch()) == "this configuration does not allow the action"
    assert list(layer.enabled(Lamp())) == []


def test_a_schedule_is_one_word_for_its_small_steps() -> None:
    layer = lamp_layer(
        Rule(Switch, switched),
        Schedule(Blink, blinks, why_not=lambda lamp, _: "it is lit" if lamp.lit else None),
    )
    made = [(small, done.world.lit) for small, done in layer.transitions(Lamp(), Blink())]
    assert made == [(Switch(), True), (Switch(), False)]
    assert layer.step(Lamp(), Blink()).world == Lamp()
    with pytest.raises(NotEnabled, match="it is lit"):
        list(layer.transitions(Lamp(lit=True), Blink()))


def test_a_spent_fault_lists_nothing_and_says_why() -> None:
    blow = fault_rule("blow", Switch, switched, lambda lamp: ())
    spent = blow.step(Lamp(), Switch()).world
    assert list(blow.enabled(Lamp())) == [Switch()]
    assert list(blow.enabled(spent)) == []
    assert blow.why_not(spent, Switch()) == "no 'blow' faults are left in this run"
