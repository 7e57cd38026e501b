"""Tests with equal inputs start their cluster once, and cannot tell."""

import pytest

from tests.support.fleets import service, write
from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.models import register_controller
from wavetank.core.runs.run import rebuild_initial_states, shared_warm_ups
from wavetank.core.variants import warm_ups
from wavetank.model.assembled import warm_start
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client.controller import Controller
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.digest import make_caching_digest
from wavetank.model.program import program
from wavetank.stateful import FullMachine, KubeMachine, NetworkMachine

pytestmark = pytest.mark.slow


@pytest.fixture
def rounds(monkeypatch):
    taken = []

    def counted(model, state):
        taken.append(state)
        return run_fair_round(model, state)

    for module in warm_ups, warm_start:
        monkeypatch.setattr(module, "run_fair_round", counted)
    return taken


@pytest.fixture
def web(tmp_path):
    return write(tmp_path, service("web"))


@pytest.mark.costly
@pytest.mark.parametrize("machine", [KubeMachine, NetworkMachine, FullMachine])
def test_a_second_start_takes_no_round_and_runs_alike(tank_simulation, web, rounds, machine):
    def play():
        cluster = tank_simulation(web, machine=machine, durations={"startup": 5})
        assert cluster.kubectl.set_image("web", "web:2")
        cluster.run_for(10)
        run = cluster._wavetank.run
        return run.actions, make_caching_digest()(cluster.state), cluster._wavetank.setup.notes

    first = play()
    tank_simulation(machine=machine)
    rounds.clear()
    assert play() == first
    assert not rounds


def test_a_changed_file_is_another_cluster(tank_simulation, web):
    tank_simulation(web)
    write(web.parent, service("web", {"image": "web:7"}))
    pods = tank_simulation(web).state.pods_of("web")
    assert {pod.spec.containers[0].image for pod in pods} == {"web:7"}


def test_no_start_is_shared_into_or_out_of_a_defect(tank_simulation, web, rounds):
    tank_simulation(web)
    once = len(rounds)
    with put_back(defect_named("B7")):
        tank_simulation(web)
    tank_simulation(web)
    assert len(rounds) == 3 * once


@program
def reconcile(view, key):
    yield from ()


def test_an_own_controller_runs_in_every_start(tank_simulation, web, rounds):
    register_controller(Controller("own", ("Service",), reconcile), "here")
    tank_simulation(web)
    assert rounds
    assert not shared_warm_ups


def start(**fields):
    return warm_ups.WarmUps(KUBE, is_shared=True).start(KubeConfig(warm_up=1, **fields))


def test_mutable_inputs_and_values_that_only_compare_equal_are_not_shared(rounds):
    for images in ["a"], ["a"]:
        start(images=images)
    for scales in (1,), (True,):
        start(scales=scales)
    assert len(rounds) == 4


@pytest.mark.parametrize("limit", ["MAX_SHARED_WARM_UPS", "MAX_SHARED_OBJECTS"])
def test_the_least_recently_used_start_is_dropped(monkeypatch, rounds, limit):
    size = len(start().store.keys)
    rebuild_initial_states()
    rounds.clear()
    monkeypatch.setattr(warm_ups, limit, size if limit == "MAX_SHARED_OBJECTS" else 1)
    for scale in 1, 2, 1, 3, 1, 2:
        start(scales=(scale,))
    assert [each.config.scales for each in rounds] == [(1,), (2,), (3,), (2,)]
    assert len(shared_warm_ups) == 2
