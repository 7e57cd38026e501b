"""The kube model as a whole: it is deterministic, its shortcuts are sound, and it recovers."""

from __future__ import annotations

import subprocess
import sys
from random import Random

import pytest
from attrs import evolve

from wavetank.core.traces.codec import from_json_data, to_json_data
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.digest import digest
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Rule
from wavetank.report.model_views.kube import kube_arrow, kube_cards
from wavetank.search.walks.action_sampler import ActionSampler

CONFIG = evolve(
    KubeConfig(),
    spare_nodes=(example_node("n4", "zone-a"),),
    max_user_operations=8,
    faults=FrozenMap(dict.fromkeys(KubeConfig().faults, 3)),
)


def walk(seed: int, draws: float = 400):
    """States of a random walk, each with the action that is about to be taken."""
    random, sampler = Random(seed), ActionSampler(KUBE)
    state = KUBE.start(CONFIG)
    while True:
        chosen, rejected = sampler.draw(state, random.random, draws)
        if chosen is None:
            break
        draws -= rejected + 1
        yield state, chosen[1]
        state = KUBE.step(state, chosen[1]).state
    yield state, None


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_every_enabled_action_gives_a_printable_digestible_state(seed: int) -> None:
    for state, action in walk(seed):
        assert kube_cards(state)
        if action is not None:
            kube_arrow(state, action)
            assert action.sentence()
    assert digest(state)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_optimized_enabled_matches_the_generic_implementation(seed: int) -> None:
    for number, (state, _) in enumerate(walk(seed)):
        if number % 10 == 0:
            for rule in KUBE.rules:
                assert list(rule.enabled(state)) == list(Rule.enabled(rule, state))


@pytest.mark.costly
def test_same_actions_give_the_same_state_for_any_hash_seed() -> None:
    code = (
        "import sys; sys.path.insert(0, 'tests/model/assembled/kube')\n"
        "from test_kube_model import walk\n"
        "from wavetank.model.digest import digest\n"
        "print([digest(state) for state, _ in walk(5)][-1])"
    )
    digests = {
        subprocess.run(
            [sys.executable, "-c", code],
            capture_output=True,
            check=True,
            env={"PYTHONHASHSEED": seed, "PYTHONPATH": "."},
        ).stdout
        for seed in ("1", "2")
    }
    assert len(digests) == 1


@pytest.mark.slow
def test_domains_only_grow_at_their_end() -> None:
    before: dict[str, list[tuple[object, ...]]] = {}
    for state, _ in walk(3):
        for rule in KUBE.rules:
            now = [tuple(values) for values in rule.domains(state)]
            for old, new in zip(before.get(rule.action.kind(), now), now, strict=True):
                assert new[: len(old)] == old
            before[rule.action.kind()] = now


def test_a_configuration_survives_a_trace_file() -> None:
    assert from_json_data(KubeConfig, to_json_data(CONFIG), "here", "$") == CONFIG


def test_an_object_that_the_api_server_refuses_is_an_error_at_the_start() -> None:
    web = web_deployment()
    foreign = evolve(
        web,
        spec=evolve(
            web.spec, selector=evolve(web.spec.selector, match_labels=FrozenMap({"app": "db"}))
        ),
    )
    with pytest.raises(ValueError, match="selector"):
        KUBE.start(KubeConfig(objects=(foreign,)))


def test_a_controller_that_does_not_exist_is_an_error_at_the_start() -> None:
    with pytest.raises(KeyError, match="unknown controller 'nobody'"):
        KUBE.start(KubeConfig(controllers=("nobody",)))
