"""Settings and restrictions hold in every configuration, driver and process of a hunt."""

import json
from random import Random

import pytest

from wavetank.cli import main
from wavetank.core.models import config_sampler_of, model_named, variants_of
from wavetank.core.variants.convergence import pending_work
from wavetank.core.variants.restrictions import USER_OPERATIONS, Restrictions, fault_limits
from wavetank.search.hunts import DRIVER_NAMES
from wavetank.search.hunts.request import HuntRequest

ONLY_SCALE = Restrictions(faults={"crash_node": 1}, user_operations=["scale"])


def configs_of(request):
    random = Random(0)
    return [request.config, *request.variants, *(request.swarm(random) for _ in range(10))]


def forbidden_actions(kinds):
    faults = {row.name for row in model_named("kube").rules if row.fault}
    return set(kinds) & (faults | set(USER_OPERATIONS.values())) - {"crash_node", "scale"}


@pytest.mark.slow
@pytest.mark.parametrize("model", ["raft", "kube"])
def test_an_unrestricted_hunt_has_its_configurations_unchanged(model):
    request = HuntRequest.of(model=model)
    variants = variants_of(model)
    assert dict(zip(request.names, request.variants, strict=True)) == variants
    assert request.swarm(Random(1)) == config_sampler_of(model)(Random(1))
    assert not request.keeps_config


def test_every_configuration_has_the_settings():
    request = HuntRequest.of(model="raft", settings=["members=5", "pre_vote=true"])
    assert request.variants
    assert {(each.members, each.pre_vote) for each in configs_of(request)} == {(5, True)}


def test_every_configuration_has_the_restrictions():
    for config in configs_of(HuntRequest.of(model="kube", restrictions=ONLY_SCALE)):
        assert (fault_limits(config), config.user_operations) == ({"crash_node": 1}, ("scale",))


@pytest.mark.slow
def test_a_resized_cluster_starts_converged():
    request = HuntRequest.of(
        model="kube", settings=["nodes=2", "replicas=4"], restrictions=Restrictions(True)
    )
    state = request.model.start(request.config)
    assert (len(state.objects("Node")), len(state.objects("Pod"))) == (2, 4)
    assert not pending_work(state)
    assert (request.variants, request.swarm) == ((), None)


@pytest.mark.slow
@pytest.mark.parametrize("model", ["kube", "network"])
def test_a_converged_start_is_no_violation(model):
    request = HuntRequest.of(model=model, budget="60", plain=True, restrictions=Restrictions(True))
    assert request.carry_out().traces == ()


@pytest.mark.costly
def test_full_starts_converged_without_a_false_alarm():
    request = HuntRequest.of(model="full", budget="60", plain=True, restrictions=Restrictions(True))
    assert request.config.kube.warm_up
    assert not request.carry_out().traces


@pytest.mark.costly
@pytest.mark.parametrize("driver", [name for name in DRIVER_NAMES if name != "explore"])
def test_every_driver_obeys_the_restrictions(driver):
    request = HuntRequest.of(model="kube", budget="100", driver=driver, restrictions=ONLY_SCALE)
    kinds = request.carry_out().kinds
    assert kinds
    assert not forbidden_actions(kinds)


@pytest.mark.slow
def test_worker_processes_obey_the_restrictions(capsys):
    words = "hunt examples/port --faults crash_node --user-operations scale --steps 200 --jobs 1"
    assert main([*words.split(), "--no-save", "--format", "json"]) == 0
    kinds = json.loads(capsys.readouterr().out)["actions"]
    assert "scale" in kinds
    assert not forbidden_actions(kinds)


@pytest.mark.slow
def test_a_counterexample_keeps_the_settings():
    (trace,) = HuntRequest.of(defect="R3", budget="2000", settings=["members=2"]).carry_out().traces
    assert trace.config.members == 2
