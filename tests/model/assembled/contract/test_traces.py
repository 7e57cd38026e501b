"""Every action of a model can be written to a trace file and read back unchanged."""

from typing import Any

import pytest

from tests.model.assembled.contract.models import MODELS, cached_random_states
from wavetank.core.extensions import invariants_for
from wavetank.core.traces.trace import Trace
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.model.interface import Action, Model


@pytest.fixture(params=MODELS)
def model(request: pytest.FixtureRequest) -> Model[Any]:
    return MODELS[request.param]


def sample_actions_per_kind(model: Model[Any]) -> tuple[Action, ...]:
    """The first two enabled actions of each kind, in every state visited by random walks."""
    found: dict[str, list[Action]] = {}
    for state in cached_random_states(model):
        for rule in model.rules:
            known = found.setdefault(rule.name, [])
            for action in rule.enabled(state):
                if action not in known and len(known) < 2:
                    known.append(action)
    return tuple(action for actions in found.values() for action in actions)


@pytest.mark.slow
def test_every_action_round_trips_through_a_trace(model: Model[Any]) -> None:
    actions = sample_actions_per_kind(model)
    trace = Trace(
        model=model.name,
        config=model.config(),
        actions=actions,
        invariant=invariants_for(model)[0].name,
        evidence=("it is broken",),
    )
    allowed = [rule for rule in model.rules if rule.allowed(cached_random_states(model)[0])]
    assert len({model.name_of(action) for action in actions}) > len(allowed) // 2
    assert load_trace(dump_trace(trace), "t.json").actions == actions


def test_every_action_kind_has_a_readable_description(model: Model[Any]) -> None:
    for action in sample_actions_per_kind(model):
        said = action.sentence()
        assert said and "\n" not in said and not said.endswith("."), said
        assert "(" not in said.split(" ")[0], said
