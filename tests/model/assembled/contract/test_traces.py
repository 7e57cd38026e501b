"""Whatever a layer can do, a trace file can say, and is read back as the same."""

from typing import Any

import pytest

from tests.model.assembled.contract.models import LAYERS, usual_worlds
from wavetank.core.extensions import invariants_for
from wavetank.core.traces.trace import Trace
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.model.interface import Action, Model


@pytest.fixture(params=LAYERS)
def layer(request: pytest.FixtureRequest) -> Model[Any]:
    return LAYERS[request.param]


def some_of_every_kind(layer: Model[Any]) -> tuple[Action, ...]:
    """The first two enabled actions of each kind, of every world on the way of random walks."""
    found: dict[str, list[Action]] = {}
    for world in usual_worlds(layer):
        for rule in layer.rules:
            known = found.setdefault(rule.name, [])
            for action in rule.enabled(world):
                if action not in known and len(known) < 2:
                    known.append(action)
    return tuple(action for actions in found.values() for action in actions)


def test_every_action_is_read_back_from_a_trace_as_it_was(layer: Model[Any]) -> None:
    actions = some_of_every_kind(layer)
    trace = Trace(
        layer=layer.name,
        config=layer.config(),
        actions=actions,
        invariant=invariants_for(layer)[0].name,
        evidence=("it is broken",),
    )
    allowed = [rule for rule in layer.rules if rule.allowed(usual_worlds(layer)[0])]
    assert len({layer.name_of(action) for action in actions}) > len(allowed) // 2
    assert load_trace(dump_trace(trace), "t.json").actions == actions


def test_a_kind_of_action_has_one_sentence_in_words(layer: Model[Any]) -> None:
    for action in some_of_every_kind(layer):
        said = action.sentence()
        assert said and "\n" not in said and not said.endswith("."), said
        assert "(" not in said.split(" ")[0], said
