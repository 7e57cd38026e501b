"""A warm-up runs once, and gives the state that ``Model.start`` would."""

from functools import partial
from itertools import islice

import pytest
from attrs import evolve

from wavetank.core.extensions import invariants_for
from wavetank.core.runs.run import Run, check_start, clear_initial_state_cache, state_digests
from wavetank.core.runs.step_failures import small_steps_checked
from wavetank.core.variants import warm_ups
from wavetank.core.variants.control_plane import with_control_plane
from wavetank.core.variants.restrictions import Restrictions, cluster_config, with_cluster_config
from wavetank.core.variants.warm_ups import WarmUps
from wavetank.invariants.checker import Checker
from wavetank.model.assembled import warm_start
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.full import FULL
from wavetank.model.assembled.kube import KUBE
from wavetank.model.assembled.network import NETWORK
from wavetank.model.assembled.operations import OPERATIONS_MODEL
from wavetank.model.assembled.served import served_model
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.digest import make_caching_digest
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Durations
from wavetank.search.assumptions.assumptions import LUCKIEST, VARIABLE, Assumptions, AssumptionSpace

CONVERGED = Restrictions(start_converged=True)


@pytest.fixture
def rounds(monkeypatch):
    taken = []

    def counted(model, state):
        taken.append(state.clock)
        return run_fair_round(model, state)

    for module in warm_ups, warm_start:
        monkeypatch.setattr(module, "run_fair_round", counted)
    return taken


def first_state(model, config):
    return Run(model, config, Checker.of(model, ())).state


@pytest.mark.slow
@pytest.mark.parametrize(
    "assumptions", [LUCKIEST, Assumptions(("startup", "shutdown", "endpoints"))]
)
@pytest.mark.parametrize("model", [KUBE, FULL, served_model()], ids=lambda model: model.name)
def test_rounds_are_taken_once(rounds, model, assumptions):
    shared = WarmUps(model)
    restrict = partial(CONVERGED.apply, model, warm_ups=shared)
    given = with_control_plane(model.config())
    space = AssumptionSpace(model, given, restrict, {}, VARIABLE, shared)
    config = space.config_under(assumptions)
    state, digest = first_state(model, config), make_caching_digest()
    assert len(rounds) == cluster_config(config).warm_up
    expected = model.start(config)
    assert state == expected
    assert digest(state) == digest(expected)


@pytest.mark.slow
@pytest.mark.parametrize("warm_up", [1, 3])
def test_a_container_that_starts_in_the_last_round_is_slow(warm_up):
    def slow_from(clock):
        durations = Durations(startup=30, creation=3, startup_from=clock)
        return KubeConfig(durations=FrozenMap({"*": durations}))

    shared = WarmUps(KUBE)
    states = list(islice(shared.states(slow_from(1000)), warm_up + 1))
    config = evolve(slow_from(states[-1].clock), warm_up=warm_up)
    assert shared.start(config) == KUBE.start(config)


@pytest.mark.slow
def test_another_configuration_does_not_reuse_the_rounds():
    shared = WarmUps(KUBE)
    config = CONVERGED.apply(KUBE, KubeConfig(), warm_ups=shared)
    for other in (
        evolve(config, nodes=config.nodes[:1]),
        evolve(config, warm_up=config.warm_up + 1),
        evolve(config, warm_up=1),
    ):
        assert shared.start(other) == KUBE.start(other)


@pytest.mark.slow
def test_model_with_other_rounds_than_its_start_does_not_reuse_them():
    assert not warm_start.warms_up_by_own_rounds(evolve(KUBE, rules=KUBE.rules[:-1]), ())
    config = CONVERGED.apply(NETWORK, NETWORK.config())
    assert first_state(NETWORK, config) == NETWORK.start(config)


@pytest.mark.slow
def test_a_complete_cluster_gets_its_admission_after_the_rounds():
    model = served_model()
    config = CONVERGED.apply(model, KubeConfig(complete=True))
    assert first_state(model, config) == model.start(config)
    assert not warm_start.warms_up_by_own_rounds(model, [model.start(config)])


def test_clearing_the_cache_forgets_a_prepared_state(rounds):
    config = CONVERGED.apply(KUBE, KubeConfig())
    clear_initial_state_cache()
    first_state(KUBE, config)
    assert len(rounds) == 2 * config.warm_up


def test_operations_model_reuses_its_rounds(rounds):
    config = CONVERGED.apply(OPERATIONS_MODEL, KubeConfig())
    state = first_state(OPERATIONS_MODEL, config)
    assert len(rounds) == config.warm_up
    assert state == OPERATIONS_MODEL.start(config)


@pytest.mark.slow
@pytest.mark.parametrize("model", [NETWORK, FULL], ids=["network", "full"])
def test_boot_times_share_a_warm_up_even_after_another_one(rounds, model):
    shared = WarmUps(model)
    given = with_control_plane(model.config())
    CONVERGED.apply(model, given, warm_ups=shared)
    CONVERGED.apply(model, with_cluster_config(given, objects=()), warm_ups=shared)
    rounds.clear()
    slow = with_cluster_config(given, host_boot_seconds=77)
    config = CONVERGED.apply(model, slow, warm_ups=shared)
    assert model is NETWORK or not rounds
    assert first_state(model, config) == model.start(config)


def test_digests_and_a_reread_configuration_need_no_further_warm_up(rounds):
    config = KubeConfig(warm_up=1)
    first_state(KUBE, config)
    state_digests(KUBE, config, ())
    check_start(KUBE, evolve(config))
    assert len(rounds) == 1
    check_start(KUBE, evolve(config, objects=()))
    assert len(rounds) == 2


@pytest.mark.costly
def test_equal_warm_up_is_checked_once_and_counted_each_time():
    config = with_cluster_config(with_control_plane(FULL.config()), warm_up=1)
    invariants = [each for each in invariants_for(FULL) if each.name == "state_machine_safety"]

    def start(config):
        first = small_steps_checked()
        run = Run(FULL, config, Checker.of(FULL, invariants))
        return run.readings.monitors["state_machine_safety"], small_steps_checked() - first

    history, steps = start(config)
    again, steps_again = start(evolve(config))
    assert again is history and steps_again == steps
    assert start(with_cluster_config(config, objects=()))[0] != history
    clear_initial_state_cache()
    assert start(config)[0] is not history


LATE_PROBE = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: late}
spec:
  selector: {matchLabels: {app: late}}
  template:
    metadata: {labels: {app: late}}
    spec:
      containers:
      - name: app
        image: app:v1
        readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 400}
"""


@pytest.mark.costly
def test_a_warm_up_waits_for_a_late_first_probe(tank_simulation, tmp_path):
    (tmp_path / "late.yaml").write_text(LATE_PROBE)
    given = with_cluster_config(tank_simulation(tmp_path / "late.yaml").state.config, warm_up=0)
    shared = WarmUps(KUBE)
    restrict = partial(CONVERGED.apply, KUBE, warm_ups=shared)
    space = AssumptionSpace(KUBE, given, restrict, {}, VARIABLE, shared)
    for assumptions in space.alternatives():
        assert space.config_under(assumptions).warm_up
